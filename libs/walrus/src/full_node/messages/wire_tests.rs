//! Field numbers of the messages for Walrus Sites and balances, compared with bytes written from the `sui.rpc.v2` definitions.

use bytes::Bytes;
use prost::Message;

use super::*;

#[track_caller]
fn assert_wire<M: Message + Default + PartialEq + std::fmt::Debug>(message: M, bytes: &[u8]) {
    assert_eq!(message.encode_to_vec(), bytes);
    assert_eq!(M::decode(bytes).unwrap(), message);
}

fn text(text: &str) -> Option<String> {
    Some(text.to_owned())
}

fn bytes(text: &'static str) -> Option<Bytes> {
    Some(Bytes::from(text))
}

#[test]
fn objects_have_an_owner_a_type_and_a_display() {
    let entry = Value { string_value: text("v"), struct_value: None };
    let fields = [("k".to_owned(), entry)].into();
    let output = Some(Value { string_value: None, struct_value: Some(Struct { fields }) });
    assert_wire(
        Object {
            owner: Some(Owner { kind: Some(1), address: text("a") }),
            object_type: text("T"),
            display: Some(Display { output }),
            ..Object::default()
        },
        b"\x2a\x05\x08\x01\x12\x01a\x32\x01T\
          \xb2\x06\x0e\x0a\x0c\x2a\x0a\x0a\x08\x0a\x01k\x12\x03\x1a\x01v",
    );
}

#[test]
fn service_info_has_the_chain_and_checkpoint() {
    let timestamp = Some(Timestamp { seconds: 2, nanos: 3 });
    assert_wire(
        GetServiceInfoResponse { chain: text("c"), checkpoint_height: Some(7), timestamp },
        b"\x12\x01c\x20\x07\x2a\x04\x08\x02\x10\x03",
    );
}

#[test]
fn name_lookups_have_a_record() {
    assert_wire(LookupNameRequest { name: text("n") }, b"\x0a\x01n");
    let record = NameRecord {
        id: text("i"),
        name: text("n"),
        expiration_timestamp: Some(Timestamp { seconds: 2, nanos: 0 }),
        data: [("k".to_owned(), "v".to_owned())].into(),
    };
    assert_wire(
        LookupNameResponse { record: Some(record) },
        b"\x0a\x12\x0a\x01i\x12\x01n\x22\x02\x08\x02\x32\x06\x0a\x01k\x12\x01v",
    );
}

#[test]
fn dynamic_fields_are_listed_in_pages() {
    assert_wire(
        ListDynamicFieldsRequest {
            parent: text("p"),
            page_size: Some(9),
            page_token: bytes("t"),
            read_mask: Some(FieldMask::default()),
        },
        b"\x0a\x01p\x10\x09\x1a\x01t\x22\x00",
    );
    let field = DynamicField {
        parent: text("p"),
        field_id: text("i"),
        name: Some(Bcs { name: None, value: bytes("k") }),
        value: Some(Bcs { name: None, value: bytes("v") }),
        value_type: text("T"),
    };
    assert_wire(
        ListDynamicFieldsResponse { dynamic_fields: vec![field], next_page_token: bytes("t") },
        b"\x0a\x13\x12\x01p\x1a\x01i\x2a\x03\x12\x01k\x32\x03\x12\x01v\x3a\x01T\x12\x01t",
    );
}

#[test]
fn owned_objects_are_listed_in_pages() {
    assert_wire(
        ListOwnedObjectsRequest {
            owner: text("o"),
            page_size: Some(9),
            page_token: bytes("t"),
            read_mask: Some(FieldMask::default()),
            object_type: text("T"),
        },
        b"\x0a\x01o\x10\x09\x1a\x01t\x22\x00\x2a\x01T",
    );
    assert_wire(
        ListOwnedObjectsResponse { objects: vec![Object::default()], next_page_token: bytes("t") },
        b"\x0a\x00\x12\x01t",
    );
}

#[test]
fn a_balance_has_a_total_and_two_parts() {
    assert_wire(
        GetBalanceRequest { owner: text("o"), coin_type: text("T") },
        b"\x0a\x01o\x12\x01T",
    );
    let balance = Balance {
        coin_type: text("T"),
        balance: Some(7),
        address_balance: Some(2),
        coin_balance: Some(5),
    };
    assert_wire(
        GetBalanceResponse { balance: Some(balance) },
        b"\x0a\x09\x0a\x01T\x18\x07\x20\x02\x28\x05",
    );
}

#[test]
fn transactions_have_a_sender_and_changed_objects() {
    assert_wire(Object { previous_transaction: text("d"), ..Object::default() }, b"\x52\x01d");
    let read_mask = Some(FieldMask::default());
    assert_wire(
        BatchGetTransactionsRequest { digests: vec!["d".to_owned()], read_mask },
        b"\x0a\x01d\x12\x00",
    );
    let changed = ChangedObject {
        object_id: text("i"),
        input_owner: Some(Owner::default()),
        output_owner: Some(Owner::default()),
        object_type: text("T"),
    };
    let executed = ExecutedTransaction {
        digest: text("d"),
        transaction: Some(Transaction { sender: text("s") }),
        effects: Some(TransactionEffects { changed_objects: vec![changed] }),
    };
    assert_wire(
        executed,
        b"\x0a\x01d\x12\x03\x2a\x01s\x22\x0c\x62\x0a\x0a\x01i\x2a\x00\x4a\x00\x5a\x01T",
    );
    let result = GetTransactionResult {
        transaction: Some(ExecutedTransaction::default()),
        error: Some(Status::default()),
    };
    assert_wire(
        BatchGetTransactionsResponse { transactions: vec![result] },
        b"\x0a\x04\x0a\x00\x12\x00",
    );
}

#[test]
fn transactions_are_listed_by_address_up_to_a_watermark() {
    let affected_address = Some(AffectedAddressFilter { address: text("a") });
    let literals = vec![TransactionLiteral { affected_address }];
    assert_wire(
        ListTransactionsRequest {
            read_mask: Some(FieldMask::default()),
            start_checkpoint: Some(7),
            filter: Some(TransactionFilter { terms: vec![TransactionTerm { literals }] }),
            options: Some(QueryOptions { limit: Some(9), after: bytes("c") }),
        },
        b"\x0a\x00\x10\x07\x22\x09\x0a\x07\x0a\x05\x1a\x03\x0a\x01a\x2a\x05\x08\x09\x12\x01c",
    );
    assert_wire(
        ListTransactionsResponse {
            transaction: Some(ExecutedTransaction::default()),
            watermark: Some(Watermark { cursor: bytes("c"), checkpoint: Some(7) }),
            end: Some(QueryEnd { reason: Some(5) }),
        },
        b"\x0a\x00\x12\x05\x0a\x01c\x10\x07\x1a\x02\x08\x05",
    );
}
