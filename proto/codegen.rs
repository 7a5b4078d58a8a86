//! Makes Rust of the `.proto` files, without a `protoc`.

use std::{collections::BTreeSet, env, fs, path::PathBuf};

use prost::Message as _;
use protox::prost_reflect::{DescriptorPool, Kind, MessageDescriptor};

/// Messages that implement `Eq` and `Hash` although they contain a list of messages, for which prost derives neither.
const HASHABLE: &[&str] = &[
    ".wcdn.edge.v1.ManifestFile",
    ".wcdn.event.v1.FileDetails",
    ".wcdn.event.v1.Name",
    ".wcdn.event.v1.SplitFile",
];

/// Generates the code for `files`, which are relative to `root`.
pub(crate) fn generate(root: &str, files: &[&str]) {
    let out = PathBuf::from(env::var_os("OUT_DIR").expect("cargo gives a folder"));
    for file in files {
        println!("cargo:rerun-if-changed={root}/{file}");
    }
    let files = protox::compile(files, [root]).unwrap_or_else(|error| panic!("{error:?}"));
    fs::write(out.join("descriptors.bin"), files.encode_to_vec()).expect("the folder is writable");
    let pool =
        DescriptorPool::from_file_descriptor_set(files.clone()).expect("the files are valid");
    fs::write(out.join("requests.rs"), generate_request_table(&pool))
        .expect("the folder is writable");
    fs::write(out.join("methods.rs"), generate_admin_methods(&pool))
        .expect("the folder is writable");
    let mut config = tonic_prost_build::Config::new();
    config.enable_type_names();
    for message in HASHABLE {
        config.message_attribute(message, "#[derive(Eq, Hash)]");
    }
    let builder = tonic_prost_build::configure().bytes(".").codec_path("crate::pb::Codec");
    builder.compile_fds_with_config(files, config).expect("the files make sense");
}

/// Generates `ADMIN_METHODS` of `src/pb.rs`.
fn generate_admin_methods(pool: &DescriptorPool) -> String {
    let mut rows = Vec::new();
    for service in pool.services().filter(|service| service.package_name() == "wcdn.admin.v1") {
        let name = service.full_name();
        rows.extend(service.methods().map(|method| format!("({name:?}, {:?})", method.name())));
    }
    format!("&[{}]", rows.join(",\n"))
}

/// Generates the table `RequestTable::REQUESTS` of `types/src/codec.rs`.
fn generate_request_table(pool: &DescriptorPool) -> String {
    let mut rows = BTreeSet::new();
    for service in pool.services() {
        for request in service.methods().map(|method| method.input()) {
            let (package, name) = (request.package_name(), request.name());
            rows.insert(format!(
                "({package:?}, {name:?}, &[{}]),\n",
                generate_repeated_field_table(&request)
            ));
        }
    }
    format!("&[\n{}]", rows.into_iter().collect::<String>())
}

/// Generates the fields of a message that are repeated or contain repeated fields. Packed numbers are omitted: they need no
/// allocation of their own, and grow at most eightfold.
fn generate_repeated_field_table(message: &MessageDescriptor) -> String {
    let mut fields = Vec::new();
    for field in message.fields() {
        let nested = match field.kind() {
            Kind::Message(nested) => generate_repeated_field_table(&nested),
            Kind::String | Kind::Bytes => String::new(),
            _ => continue,
        };
        let (number, name) = (field.number(), field.name());
        let is_repeated = field.is_list() || field.is_map();
        if is_repeated || !nested.is_empty() {
            fields.push(format!(
                "Field {{ number: {number}, name: {name:?}, is_repeated: {is_repeated}, nested: &[{nested}] }}"
            ));
        }
    }
    fields.join(", ")
}
