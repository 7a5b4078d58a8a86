//! Derives the object ID of a Sui dynamic field.

use blake2b_simd::Params;
use wcdn_types::ObjectId;

use crate::bcs::put_string;

/// Domain separator for dynamic field IDs.
const CHILD_OBJECT_DOMAIN: u8 = 0xf0;

/// BCS type tag of `u64`.
const U64_TYPE_TAG: u8 = 2;

/// BCS type tag of `vector<u8>`.
const BYTES_TYPE_TAG: [u8; 2] = [6, 1];

/// Returns the ID of the dynamic field of `parent` with a `u64` key.
pub fn field_id(parent: &ObjectId, key: u64) -> ObjectId {
    derive_id(parent, &key.to_le_bytes(), &[U64_TYPE_TAG])
}

/// Returns the ID of the dynamic field of `parent` whose key is the bytes of `name`.
pub(crate) fn named_field_id(parent: &ObjectId, name: &str) -> ObjectId {
    let mut key = Vec::new();
    put_string(&mut key, name);
    derive_id(parent, &key, &BYTES_TYPE_TAG)
}

fn derive_id(parent: &ObjectId, key: &[u8], type_tag: &[u8]) -> ObjectId {
    let mut hash = Params::new().hash_length(32).to_state();
    hash.update(&[CHILD_OBJECT_DOMAIN]).update(parent.as_bytes());
    hash.update(&(key.len() as u64).to_le_bytes()).update(key).update(type_tag);
    let hash = hash.finalize();
    ObjectId::from_bytes(hash.as_bytes().try_into().expect("it has 32 bytes"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Network::{Mainnet, Testnet};

    #[test]
    fn fields_are_found_where_sui_puts_them() {
        let parent = "0xbef336120c90707eb387d72dde9c0e9f6fea37b9f02b1ba8de271c64ad7b6db0";
        let (mainnet, testnet) = (Mainnet.staking_object(), Testnet.staking_object());
        for (parent, key, id) in [
            // Of the tests of Sui's own libraries.
            (
                parent.parse().unwrap(),
                0,
                "0x6552700b707460a3f48d8348f7531c4bba7a9546b4cf445ba265ad2ba06b1bb3",
            ),
            (mainnet, 3, "0xa1d6719d0447c536a41688d5762449782bed731ac708659d98f9bff668b555b3"),
            (mainnet, 4, "0x0ae6c892c35c5532c69c00e1655936ec11b701a3b04951dc63420386e37ef3cb"),
            (testnet, 3, "0x5343c053fbd861264dcd24ce3eabf652c671e3afa7d25f90b0986a7462830171"),
            (testnet, 4, "0xb027ae3b569116327b8e063059be97a3bbb13722ae514f8d988b3a28d04b1b70"),
        ] {
            assert_eq!(field_id(&parent, key).to_string(), id, "{parent} {key}");
        }
    }
}
