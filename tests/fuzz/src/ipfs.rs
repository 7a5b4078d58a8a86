//! What gateways of IPFS send, and what its content is called.

use bytes::Bytes;
use wcdn_ipfs::{
    Cid, Node, Piece, ShardPath,
    car::{InvalidCar, Reader},
};

/// A text, and the same as bytes: a CID has one text and one form in bytes, and is read back from either.
///
/// # Panics
/// If a promise is broken.
pub fn cid(data: &[u8]) {
    let text = std::str::from_utf8(data).ok();
    let in_text = text.and_then(|text| text.parse::<Cid>().ok());
    assert!(
        !text.is_some_and(Cid::is_cid_path_segment) || in_text.is_some(),
        "what is one is read as one"
    );
    for cid in in_text.into_iter().chain(Cid::try_from(data)) {
        assert_eq!(cid.to_string().parse().as_ref(), Ok(&cid));
        assert_eq!(Cid::try_from(&cid.to_bytes()[..]).as_ref(), Ok(&cid));
        assert!(cid.inline().is_none_or(|block| cid.verifies(&block)), "{cid}");
    }
}

/// A block of dag-pb: the parts of a file add up to it wherever it is divided, and each way in a folder ends.
///
/// # Panics
/// If a promise is broken.
pub fn unixfs(data: &[u8]) {
    let folder = "bafybeiczsscdsbs7ffqz55asqdf3smv6klcw3gofszvwlyarci47bgf354";
    let cid = folder.parse().expect("that of an empty folder");
    match Node::read(&cid, Bytes::copy_from_slice(data)) {
        Ok(Node::File(file)) => {
            let length = |range| file.pieces_in_range(range).iter().map(length).sum::<u64>();
            let middle = file.size / 2;
            assert_eq!(length(0..u64::MAX), file.size);
            assert_eq!(length(0..middle) + length(middle..file.size), file.size);
        }
        Ok(Node::Shard(shard)) => {
            for entry in shard.entries() {
                let mut path = ShardPath::new(&entry.name);
                let steps = std::iter::from_fn(|| path.next(&shard));
                assert!(steps.take(64).count() < 64, "{}", entry.name);
            }
        }
        _ => {}
    }
}

fn length(piece: &Piece) -> u64 {
    match piece {
        Piece::Bytes(own) => own.len() as u64,
        Piece::Part { size, range, .. } => {
            assert!(range.start < range.end && range.end <= *size, "{piece:?}");
            range.end - range.start
        }
    }
}

/// A length, and a stream of blocks: cut into pieces of that length it has the same ones, each as its CID says.
///
/// # Panics
/// If a promise is broken.
pub fn car(data: &[u8]) {
    let Some((length, stream)) = data.split_first() else { return };
    let (blocks, end) = read([stream]);
    assert!(blocks.iter().all(|(cid, block)| cid.verifies(block)));
    assert_eq!(read(stream.chunks(1 + usize::from(*length))), (blocks, end));
}

/// The blocks of a stream, and whether it may end there, or why it is none.
fn read<'a>(
    pieces: impl IntoIterator<Item = &'a [u8]>,
) -> (Vec<(Cid, Bytes)>, Result<bool, InvalidCar>) {
    let (mut reader, mut blocks) = (Reader::new(), Vec::new());
    for piece in pieces {
        reader.push(Bytes::copy_from_slice(piece));
        loop {
            match reader.next() {
                Ok(Some(block)) => blocks.push(block),
                Ok(None) => break,
                Err(error) => return (blocks, Err(error)),
            }
        }
    }
    (blocks, Ok(reader.is_at_boundary()))
}
