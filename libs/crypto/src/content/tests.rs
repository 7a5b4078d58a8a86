use proptest::prelude::*;

use super::*;

fn plaintext(size: usize) -> Vec<u8> {
    let mut bytes = vec![0; size];
    blake3::Hasher::new().finalize_xof().fill(&mut bytes);
    bytes
}

fn encrypt(key: &ContentKey, plaintext: &[u8], step: usize) -> Vec<u8> {
    let mut encryptor = Encryptor::new(key);
    let parts = Vec::from_iter(plaintext.chunks(step).map(|part| encryptor.update(part)));
    [parts.concat(), encryptor.finish()].concat()
}

fn decrypt(
    key: &ContentKey,
    file: &[u8],
    size: usize,
    range: Range<usize>,
    step: usize,
) -> Result<Vec<u8>, DecryptError> {
    let mut decryptor =
        Decryptor::new(key.payload_key(), size as u64, range.start as u64..range.end as u64);
    let [start, end] =
        [decryptor.needed().start, decryptor.needed().end].map(|it| usize::try_from(it).unwrap());
    assert!(
        end - start <= range.len() + 2 * CHUNK_LEN + 8 * TAG_LEN,
        "only the needed chunks are read"
    );
    let parts: Result<Vec<_>, _> =
        file[start..end].chunks(step).map(|part| decryptor.update(part)).collect();
    assert!(parts.is_err() || decryptor.needed().is_empty());
    Ok(parts?.concat())
}

#[test]
fn age_library_decrypts_with_the_exported_identity() {
    for size in [0, 1, CHUNK_LEN - 1, CHUNK_LEN, CHUNK_LEN + 1, 3 * CHUNK_LEN] {
        let (key, bytes) = (ContentKey::random(), plaintext(size));
        let file = encrypt(&key, &bytes, 50_000);
        assert_eq!(file.len() as u64, ciphertext_len(size as u64));
        let identity: ::age::x25519::Identity = key.expose_identity().parse().unwrap();
        assert!(::age::decrypt(&identity, &file).unwrap() == bytes, "{size}");
        assert!(decrypt(&key, &file, size, 0..size, 1 << 20).unwrap() == bytes, "{size}");
        assert_eq!(decrypt(&key, &file, size, size..size, 1 << 20), Ok(Vec::new()));
    }
}

#[test]
fn changed_reordered_or_truncated_chunks_are_rejected() {
    let (key, size, sealed) = (ContentKey::random(), 3 * CHUNK_LEN, CHUNK_LEN + TAG_LEN);
    let file = encrypt(&key, &plaintext(size), size);
    let (mut changed, mut reordered) = (file.clone(), file.clone());
    changed[9_000] ^= 1;
    reordered[184..184 + 2 * sealed].rotate_left(sealed);
    assert_eq!(decrypt(&key, &changed, size, 0..1, size), Err(DecryptError));
    assert_eq!(decrypt(&key, &reordered, size, 0..1, size), Err(DecryptError));
    assert_eq!(decrypt(&key, &file, CHUNK_LEN, 0..1, size), Err(DecryptError));
    assert_eq!(decrypt(&ContentKey::random(), &file, size, 0..1, size), Err(DecryptError));
}

#[test]
fn wrapped_and_sealed_keys_open_only_with_their_id_and_key() {
    let (key, sealer, transport) =
        (ContentKey::random(), Sealer::new([&[1; 32]]), KeyTransport::new([&[1; 32]]));
    let (wrapped, sealed) = (key.wrap(&sealer, "a"), transport.seal("a", &key));
    let opened = ContentKey::from_wrapped(&sealer, "a", &wrapped).unwrap();
    assert_eq!(encrypt(&opened, b"text", 1), encrypt(&key, b"text", 4));
    assert!(ContentKey::from_wrapped(&sealer, "b", &wrapped).is_none());
    assert!(KeyTransport::new([&[2; 32], &[1; 32]]).open("a", &sealed).is_some());
    assert!(transport.open("b", &sealed).is_none() && sealer.open("a", &sealed).is_none());
}

proptest! {
    #[test]
    fn any_range_decrypts_from_any_split(size in 0..300_000_usize, a: usize, b: usize, step in 999..200_000_usize) {
        let (key, bytes, a, b) = (ContentKey::random(), plaintext(size), a % (size + 1), b % (size + 1));
        let range = a.min(b)..a.max(b);
        let decrypted = decrypt(&key, &encrypt(&key, &bytes, step), size, range.clone(), step);
        prop_assert!(decrypted.unwrap() == bytes[range]);
    }
}

#[test]
fn a_header_matches_only_the_key_that_made_it() {
    let key = ContentKey::random();
    let file = Encryptor::new(&key).finish();
    let header = &file[..usize::try_from(HEADER_LEN).unwrap()];
    assert!(key.matches_header(header));
    assert!(!key.matches_header(&[]));
    // The nonce is public, so a wrong file key must be detected by itself.
    let mut other = key;
    other.payload_secret[0] ^= 1;
    assert!(!other.matches_header(header));
}
