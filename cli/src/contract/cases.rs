//! The list of cases, in the order in which they run.

use std::future::ready;

use futures_util::future::LocalBoxFuture;

use super::{
    aggregator, blob_objects, full_node, outcome::CaseResult, publisher, session::Session,
    storage_nodes, wallets,
};

/// One assumption, and the code that checks it.
#[derive(Debug)]
pub(crate) struct Case {
    /// The name, which scripts may depend on.
    pub(crate) name: &'static str,
    /// The behavior that WCDN relies on.
    pub(crate) assumption: &'static str,
    /// The file that shows this behavior, as `REPOSITORY:PATH` under `github.com/MystenLabs`.
    pub(crate) source: &'static str,
    pub(crate) run: fn(&mut Session) -> LocalBoxFuture<'_, CaseResult>,
}

const DAEMON_ROUTES: &str = "walrus:crates/walrus-service/src/client/daemon/routes.rs";
const NODE_ROUTES: &str = "walrus:crates/walrus-service/src/node/server/routes.rs";

/// Every case. One may use the findings of those before it.
pub(crate) const CASES: &[Case] = &[
    Case {
        name: "full-node.chain",
        assumption: "The full node names the expected network, and its latest checkpoint is at \
                     most 60 seconds old.",
        source: "sui-apis:proto/sui/rpc/v2/ledger_service.proto",
        run: |session| Box::pin(full_node::chain(session)),
    },
    Case {
        name: "full-node.committee",
        assumption: "The staking object lists the storage nodes, and those with a valid address \
                     hold two thirds of the shards. A public network has 1,000 shards.",
        source: "walrus:mainnet-contracts/walrus/sources/staking/staking_inner.move",
        run: |session| Box::pin(full_node::committee(session)),
    },
    Case {
        name: "full-node.epoch",
        assumption: "The current epoch ends within one epoch duration, and is at most an hour \
                     overdue.",
        source: "walrus:mainnet-contracts/walrus/sources/staking/staking_inner.move",
        run: |session| Box::pin(ready(full_node::epoch(session))),
    },
    Case {
        name: "full-node.prices",
        assumption: "The system object has the storage price and the write price.",
        source: "walrus:mainnet-contracts/walrus/sources/system/system_state_inner.move",
        run: |session| Box::pin(full_node::prices(session)),
    },
    Case {
        name: "full-node.balance",
        assumption: "GetBalance reports WAL and SUI, and zero for an unused address.",
        source: "sui:crates/sui-rpc-api/src/grpc/v2/state_service/get_balance.rs",
        run: |session| Box::pin(wallets::balance(session)),
    },
    Case {
        name: "full-node.dynamic-fields",
        assumption: "The full node supports ListDynamicFields, which reads Walrus Sites.",
        source: "sui-apis:proto/sui/rpc/v2/state_service.proto",
        run: |session| Box::pin(full_node::dynamic_fields(session)),
    },
    Case {
        name: "full-node.names",
        assumption: "The full node supports LookupName, which resolves SuiNS names.",
        source: "sui-apis:proto/sui/rpc/v2/name_service.proto",
        run: |session| Box::pin(full_node::names(session)),
    },
    Case {
        name: "full-node.blob-objects",
        assumption: "The full node lists the Walrus blob objects of an address. Following a \
                     wallet and the expiry of Walrus Sites need that.",
        source: "sui-apis:proto/sui/rpc/v2/state_service.proto",
        run: |session| Box::pin(blob_objects::list(session)),
    },
    Case {
        name: "publisher.route",
        assumption: "A HEAD request for /v1/blobs gets neither 404 nor a server error.",
        source: "walrus:crates/walrus-service/src/client/daemon.rs",
        run: |session| Box::pin(publisher::route(session)),
    },
    Case {
        name: "publisher.upload",
        assumption: "A new blob is stored under the blob ID that WCDN computes.",
        source: DAEMON_ROUTES,
        run: |session| Box::pin(publisher::upload(session)),
    },
    Case {
        name: "publisher.term",
        assumption: "A blob stored for N epochs expires N epochs after the current one.",
        source: "walrus:mainnet-contracts/walrus/sources/system/system_state_inner.move",
        run: |session| Box::pin(publisher::term(session)),
    },
    Case {
        name: "publisher.cost",
        assumption: "A blob costs its encoded MiB times the storage price for each epoch, plus \
                     the write price for each MiB, within 5%.",
        source: "walrus:mainnet-contracts/walrus/sources/system/system_state_inner.move",
        run: |session| Box::pin(ready(publisher::cost(session))),
    },
    Case {
        name: "storage-node.health",
        assumption: "Storage nodes accept TLS with their key on the chain, and report the current \
                     epoch.",
        source: NODE_ROUTES,
        run: |session| Box::pin(storage_nodes::health(session)),
    },
    Case {
        name: "storage-node.status",
        assumption: "Storage nodes report a purchased blob as permanent and certified until the \
                     epoch that the publisher named, and an unknown blob as nonexistent.",
        source: NODE_ROUTES,
        run: |session| Box::pin(storage_nodes::status(session)),
    },
    Case {
        name: "publisher.repeat",
        assumption: "Storing a permanent blob again within its term costs nothing, so a retry \
                     does not pay twice.",
        source: "walrus:crates/walrus-sdk/src/node_client/client_types.rs",
        run: |session| Box::pin(publisher::repeat(session)),
    },
    Case {
        name: "publisher.token",
        assumption: "A publisher with a token secret rejects a request without a token.",
        source: "walrus:crates/walrus-service/src/client/daemon/auth.rs",
        run: |session| Box::pin(publisher::token(session)),
    },
    Case {
        name: "publisher.renewal",
        assumption: "Storing a blob again for 26 epochs keeps it until 26 epochs from now, for no \
                     more than a new blob costs.",
        source: "walrus:crates/walrus-sdk/src/node_client/store_pipeline.rs",
        run: |session| Box::pin(publisher::renewal(session)),
    },
    Case {
        name: "publisher.batch",
        assumption: "A batch of files is stored under the quilt ID that WCDN computes.",
        source: "walrus:crates/walrus-core/src/encoding/quilt_encoding.rs",
        run: |session| Box::pin(publisher::batch(session)),
    },
    Case {
        name: "publisher.split",
        assumption: "A full-size part of a split file is stored within 60 seconds, plus 5 seconds \
                     for each MiB.",
        source: "walrus:crates/walrus-service/src/client/cli/args.rs",
        run: |session| Box::pin(publisher::split(session)),
    },
    Case {
        name: "full-node.sender",
        assumption: "A blob object names its last transaction, and BatchGetTransactions returns \
                     the sender of that transaction.",
        source: "sui:crates/sui-rpc-api/src/grpc/v2/ledger_service/get_transaction.rs",
        run: |session| Box::pin(blob_objects::sender(session)),
    },
    Case {
        name: "full-node.changes",
        assumption: "ListTransactions shows a new blob object among the transactions that affect \
                     its owner.",
        source: "sui:crates/sui-rpc-api/src/grpc/v2/ledger_service/list_transactions.rs",
        run: |session| Box::pin(blob_objects::changes(session)),
    },
    Case {
        name: "full-node.attributes",
        assumption: "The attributes of a blob object are in its dynamic field \"metadata\".",
        source: "walrus:mainnet-contracts/walrus/sources/system/blob.move",
        run: |session| Box::pin(blob_objects::attributes(session)),
    },
    Case {
        name: "wallet.payment",
        assumption: "The listed wallets pay the WAL that the publisher reports, within 5%.",
        source: "walrus:crates/walrus-service/src/client/multiplexer.rs",
        run: |session| Box::pin(wallets::payment(session)),
    },
    Case {
        name: "wallet.gas",
        assumption: "A blob costs about 0.01 SUI in gas, and at most twice that. This is an \
                     estimate; the source shows only the transactions.",
        source: "walrus:crates/walrus-sdk/src/node_client/store_pipeline.rs",
        run: |session| Box::pin(wallets::gas(session)),
    },
    Case {
        name: "wallet.refill",
        assumption: "The main wallet sends whole refills to a paying wallet that is below the \
                     threshold.",
        source: "walrus:crates/walrus-service/src/client/refill.rs",
        run: |session| Box::pin(wallets::refill(session)),
    },
    Case {
        name: "aggregator.missing",
        assumption: "An unknown blob gets 404, with the reason BLOB_NOT_FOUND.",
        source: DAEMON_ROUTES,
        run: |session| Box::pin(aggregator::missing(session)),
    },
    Case {
        name: "aggregator.known-blob",
        assumption: "The known blob, which health checks read, is still stored and matches its \
                     ID.",
        source: "walrus:.github/workflows/update-operators-cache.yml",
        run: |session| Box::pin(aggregator::known_blob(session)),
    },
    Case {
        name: "aggregator.read",
        assumption: "A new blob becomes readable within --timeout, and matches its ID.",
        source: "walrus:docs/content/troubleshooting/reading-blobs-after-upload.mdx",
        run: |session| Box::pin(aggregator::read(session)),
    },
    Case {
        name: "aggregator.byte-range",
        assumption: "The /byte-range route returns the requested bytes.",
        source: DAEMON_ROUTES,
        run: |session| Box::pin(ready(aggregator::byte_range(session))),
    },
    Case {
        name: "aggregator.range-header",
        assumption: "A request with a Range header gets the requested bytes or the whole blob.",
        source: DAEMON_ROUTES,
        run: |session| Box::pin(ready(aggregator::range_header(session))),
    },
    Case {
        name: "aggregator.length",
        assumption: "The error for an invalid range on the /byte-range route states the length of \
                     the blob.",
        source: "walrus:crates/walrus-sdk/src/node_client/byte_range_read_client.rs",
        run: |session| Box::pin(aggregator::length(session)),
    },
    Case {
        name: "aggregator.object",
        assumption: "A read by object ID has the blob ID in its ETag header.",
        source: DAEMON_ROUTES,
        run: |session| Box::pin(aggregator::object(session)),
    },
    Case {
        name: "aggregator.batch-list",
        assumption: "The list of a quilt's files has the names, tags and patch IDs that WCDN \
                     computes.",
        source: DAEMON_ROUTES,
        run: |session| Box::pin(aggregator::batch_list(session)),
    },
    Case {
        name: "aggregator.batch-files",
        assumption: "Each file of a quilt can be read by the patch ID that WCDN computes.",
        source: DAEMON_ROUTES,
        run: |session| Box::pin(aggregator::batch_files(session)),
    },
    Case {
        name: "aggregator.split",
        assumption: "A full-size part can be read whole, and by a range at one of its ends.",
        source: DAEMON_ROUTES,
        run: |session| Box::pin(aggregator::split(session)),
    },
    Case {
        name: "storage-node.metadata",
        assumption: "Storage nodes return a blob's metadata, and it matches the blob ID.",
        source: "walrus:crates/walrus-core/src/metadata.rs",
        run: |session| Box::pin(storage_nodes::metadata(session)),
    },
    Case {
        name: "storage-node.rows",
        assumption: "The owner of a row's shard returns that primary sliver, and it matches the \
                     metadata.",
        source: NODE_ROUTES,
        run: |session| Box::pin(storage_nodes::rows(session)),
    },
    Case {
        name: "storage-node.columns",
        assumption: "The owner of a column's shard returns that secondary sliver, and it matches \
                     the metadata.",
        source: NODE_ROUTES,
        run: |session| Box::pin(storage_nodes::columns(session)),
    },
    Case {
        name: "storage-node.symbols",
        assumption: "Storage nodes return recovery symbols with valid proofs.",
        source: "walrus:crates/walrus-service/src/node.rs",
        run: |session| Box::pin(storage_nodes::symbols(session)),
    },
    Case {
        name: "storage-node.recovery",
        assumption: "A row can be rebuilt from the storage nodes' decoding symbols.",
        source: "walrus:crates/walrus-service/src/node.rs",
        run: |session| Box::pin(storage_nodes::recovery(session)),
    },
    Case {
        name: "storage-node.epoch-change",
        assumption: "The current owners of the shards have the rows of a blob from an earlier \
                     epoch: the known blob.",
        source: "walrus:crates/walrus-sdk/src/active_committees.rs",
        run: |session| Box::pin(storage_nodes::epoch_change(session)),
    },
];
