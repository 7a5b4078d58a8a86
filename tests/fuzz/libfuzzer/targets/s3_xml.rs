#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| wcdn_fuzz::s3::xml(data));
