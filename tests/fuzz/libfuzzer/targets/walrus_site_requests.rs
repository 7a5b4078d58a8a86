#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| wcdn_fuzz::walrus_sites::requests(data));
