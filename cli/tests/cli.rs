//! The program as operators run it, against a control plane whose answers the tests know.

mod cli {
    mod changes;
    mod control_plane;
    mod events;
    mod exports;
    mod failures;
    mod files;
    mod imports;
    mod keys;
    mod lists;
    mod login;
    mod logout;
    mod origin_health;
    mod origins;
    mod pins;
    mod preload;
    mod program;
    mod project;
    mod secrecy;
    mod server_side_encryption;
    mod sites;
    mod syncing;
    mod terminal;
    mod uploads;
    mod vaults;
    mod waiting;
    mod walrus_sites;
}
