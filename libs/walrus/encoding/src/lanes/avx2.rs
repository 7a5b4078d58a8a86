//! Four lanes, by AVX2.

#![allow(unsafe_code, reason = "instructions that not every processor has")]

use std::arch::x86_64::{
    __m256i, _mm256_add_epi64, _mm256_loadu_si256, _mm256_or_si256, _mm256_permute2x128_si256,
    _mm256_set1_epi64x, _mm256_shuffle_epi8, _mm256_shuffle_epi32, _mm256_slli_epi64,
    _mm256_srli_epi64, _mm256_storeu_si256, _mm256_unpackhi_epi64, _mm256_unpacklo_epi64,
    _mm256_xor_si256,
};

use super::{Kernel, Lanes, MOST};

/// The proof that the processor has AVX2.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Avx2 {
    /// The shuffle that rotates words by 16 bits. It is hidden from LLVM, which would turn one instruction into four.
    rotate_16: &'static [u8; 32],
}

const ROTATE_16: [u8; 32] = rotation(2);
const ROTATE_24: [u8; 32] = rotation(3);

impl Avx2 {
    /// Looks whether it has.
    pub(crate) fn detect() -> Option<Self> {
        let rotate_16 = std::hint::black_box(&ROTATE_16);
        std::arch::is_x86_feature_detected!("avx2").then_some(Self { rotate_16 })
    }
}

// SAFETY, of every block below: the instructions are of AVX2 or older, and `self` proves that there are
// such. Three read or write memory; there the pointer comes from a slice or array of 32 bytes, and
// alignment is not asked for.
impl Lanes for Avx2 {
    type Word = __m256i;
    const N: usize = 4;

    #[inline(always)]
    fn splat(self, word: u64) -> __m256i {
        unsafe { _mm256_set1_epi64x(word.cast_signed()) }
    }

    #[inline(always)]
    fn load(self, words: &[u64]) -> __m256i {
        let words = &words[..4];
        unsafe { _mm256_loadu_si256(words.as_ptr().cast()) }
    }

    #[inline(always)]
    fn load_bytes(self, bytes: &[u8]) -> __m256i {
        let bytes = &bytes[..32];
        unsafe { _mm256_loadu_si256(bytes.as_ptr().cast()) }
    }

    #[inline(always)]
    fn store(self, word: __m256i) -> [u64; MOST] {
        let mut words = [0_u64; MOST];
        let to = &mut words[..4];
        unsafe { _mm256_storeu_si256(to.as_mut_ptr().cast(), word) };
        words
    }

    #[inline(always)]
    fn add(self, a: __m256i, b: __m256i) -> __m256i {
        unsafe { _mm256_add_epi64(a, b) }
    }

    #[inline(always)]
    fn xor(self, a: __m256i, b: __m256i) -> __m256i {
        unsafe { _mm256_xor_si256(a, b) }
    }

    #[inline(always)]
    fn rotate<const BITS: u32>(self, a: __m256i) -> __m256i {
        unsafe {
            match BITS {
                16 => _mm256_shuffle_epi8(a, self.load_bytes(self.rotate_16)),
                24 => _mm256_shuffle_epi8(a, self.load_bytes(&ROTATE_24)),
                32 => _mm256_shuffle_epi32::<0b10_11_00_01>(a),
                63 => _mm256_xor_si256(_mm256_srli_epi64::<63>(a), _mm256_add_epi64(a, a)),
                _ => unreachable!("no other rotation is in BLAKE2b"),
            }
        }
    }

    #[inline(always)]
    fn shift_in(self, high: __m256i, low: __m256i) -> __m256i {
        unsafe { _mm256_or_si256(_mm256_slli_epi64::<8>(high), _mm256_srli_epi64::<56>(low)) }
    }

    #[inline(always)]
    fn transpose(self, words: &mut [__m256i; MOST]) {
        let [a, b, c, d, ..] = *words;
        let ((a, b), (c, d)) = (self.split(0, a, b), self.split(0, c, d));
        let ((a, c), (b, d)) = (self.split(1, a, c), self.split(1, b, d));
        words[..4].copy_from_slice(&[a, b, c, d]);
    }

    #[inline(always)]
    fn split(self, level: u32, a: __m256i, b: __m256i) -> (__m256i, __m256i) {
        unsafe {
            match level {
                0 => (_mm256_unpacklo_epi64(a, b), _mm256_unpackhi_epi64(a, b)),
                _ => (
                    _mm256_permute2x128_si256::<0x20>(a, b),
                    _mm256_permute2x128_si256::<0x31>(a, b),
                ),
            }
        }
    }

    #[inline(always)]
    fn call<K: Kernel<Self>>(self, kernel: K) -> K::Output {
        #[target_feature(enable = "avx2")]
        #[inline(never)]
        fn compiled<K: Kernel<Avx2>>(lanes: Avx2, kernel: K) -> K::Output {
            kernel.run(lanes)
        }
        unsafe { compiled(self, kernel) }
    }
}

/// Returns the byte shuffle that rotates each word to the right by `bytes`.
const fn rotation(bytes: u8) -> [u8; 32] {
    let mut shuffle = [0; 32];
    let mut index = 0_u8;
    while index < 32 {
        shuffle[index as usize] = (index & 8) | ((index + bytes) & 7);
        index += 1;
    }
    shuffle
}
