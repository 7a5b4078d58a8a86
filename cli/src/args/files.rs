//! Arguments of `wcdn files` and `wcdn upload`.

use std::path::PathBuf;

use clap::{Args as ClapArgs, Subcommand, builder::NonEmptyStringValueParser};
use wcdn_proto::{Span, stored_headers::STORED_HEADERS};

use super::{WaitArgs, help::examples, tenants::parse_budget};

#[derive(Debug, ClapArgs)]
#[command(args_conflicts_with_subcommands = true)]
pub(crate) struct FilesArgs {
    #[command(subcommand)]
    pub(crate) command: Option<FilesCommand>,
    #[command(flatten)]
    pub(crate) list: FilesListArgs,
}

/// List filters. Empty values are rejected, because they would match everything.
#[derive(Debug, Default, ClapArgs)]
pub(crate) struct FilesListArgs {
    /// List only files in this vault (name or ID)
    #[arg(long, value_name = "VAULT", value_parser = NonEmptyStringValueParser::new())]
    pub(crate) vault: Option<String>,
    /// List only files in this site's vault
    #[arg(long, value_name = "NAME", conflicts_with = "vault", value_parser = NonEmptyStringValueParser::new())]
    pub(crate) site: Option<String>,
    /// List only files whose names start with this text
    #[arg(long, value_name = "TEXT", value_parser = NonEmptyStringValueParser::new())]
    pub(crate) prefix: Option<String>,
    /// List only files whose names contain this text, ignoring case
    #[arg(long, value_name = "TEXT", value_parser = NonEmptyStringValueParser::new())]
    pub(crate) search: Option<String>,
    /// List only files with this tag
    #[arg(long, value_name = "TAG", value_parser = NonEmptyStringValueParser::new())]
    pub(crate) tag: Option<String>,
    /// List only files that have a version stored under this Walrus ID. The ID can identify a blob, a batch of small
    /// files, or one file in a batch
    #[arg(long, value_name = "ID", value_parser = NonEmptyStringValueParser::new())]
    pub(crate) blob: Option<String>,
    /// List only files whose paid storage ends within this time, such as 30d, or has ended. Files in a vault with
    /// --renew are listed too, although their storage is extended automatically
    #[arg(long, value_name = "DURATION")]
    pub(crate) expires_within: Option<Span>,
    /// List only files that are in the trash
    #[arg(long)]
    pub(crate) trashed: bool,
    /// Maximum number of files to list [default: no limit]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    pub(crate) limit: Option<u32>,
}

#[derive(Debug, Subcommand)]
pub(crate) enum FilesCommand {
    /// List files that match all of the filters
    #[command(after_long_help = examples(&["wcdn files list --vault photos --prefix 2026/"]))]
    List {
        #[command(flatten)]
        list: FilesListArgs,
    },
    /// List the files of non-public vaults that anyone can read from Walrus in plain text, and until when
    ///
    /// Renewal stores an uploaded file as ciphertext. The file is listed until its plain text expires. The list includes
    /// the trash, but not permanently deleted files, whose plain text also stays on Walrus until it expires.
    #[command(after_long_help = examples(&["wcdn files exposed", "wcdn files exposed --vault invoices --json"]))]
    Exposed {
        /// Only list the files of this site
        #[arg(long, value_name = "NAME", conflicts_with = "vault", value_parser = NonEmptyStringValueParser::new())]
        site: Option<String>,
        /// Only list files in the vault with this name or ID
        #[arg(long, value_name = "VAULT", value_parser = NonEmptyStringValueParser::new())]
        vault: Option<String>,
    },
    /// Show a file's details and URLs
    #[command(after_long_help = examples(&["wcdn files show photos/cat.jpg"]))]
    Show {
        /// File ID or VAULT/NAME
        file: String,
    },
    /// List a file's versions, newest first
    #[command(after_long_help = examples(&["wcdn files versions photos/cat.jpg"]))]
    Versions {
        /// File ID or VAULT/NAME
        file: String,
    },
    /// Make an older or newer version of a file the current version
    #[command(name = "rollback", alias = "use")]
    #[command(after_long_help = examples(&["wcdn files rollback photos/cat.jpg 2 --wait"]))]
    Use {
        /// File ID or VAULT/NAME
        file: String,
        /// Version number, from `wcdn files versions`
        version: u32,
        /// Proceed even if this can break a site's live deploy, or gives up the file's last stored copy
        #[arg(long)]
        force: bool,
        #[command(flatten)]
        wait: WaitArgs,
    },
    /// Permanently delete one version of a file, and purge it from every edge
    ///
    /// The version's content stays on Walrus until its storage expires. To delete the current version, first run
    /// `wcdn files rollback`.
    #[command(after_long_help = examples(&["wcdn files delete-version photos/cat.jpg 1 --wait"]))]
    DeleteVersion {
        /// File ID or VAULT/NAME
        file: String,
        /// Version number, from `wcdn files versions`
        version: u32,
        /// Skip the confirmation prompt. It appears only on a terminal: scripts delete without --yes
        #[arg(long, short)]
        yes: bool,
        /// Proceed even if this can break a site's live deploy, or gives up the file's last stored copy
        #[arg(long)]
        force: bool,
        #[command(flatten)]
        wait: WaitArgs,
    },
    /// Print the key of a file that has server-side encryption; for owners of the vault
    ///
    /// The output is an identity file, with which `age --decrypt --identity` decrypts the file's blob from any Walrus
    /// aggregator. An exported key cannot be revoked, and still works after the file is deleted. Each export is
    /// recorded in the audit log.
    ///
    /// The output also has the blob's path, and the date until which that path is valid. A renewal can change the path, so export
    /// the key again after each renewal and before that date.
    #[command(after_long_help = examples(&["wcdn files export-key invoices/2026.pdf > key.txt"]))]
    ExportKey {
        /// File ID or VAULT/NAME
        file: String,
        /// Version number, from `wcdn files versions` [default: the current version]
        #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
        version: Option<u32>,
    },
    /// Rename a file, or move it to another vault
    #[command(name = "move")]
    #[command(after_long_help = examples(&["wcdn files move photos/cat.jpg archive/2026/cat.jpg --wait"]))]
    Mv {
        /// File ID or VAULT/NAME
        file: String,
        /// Destination vault and file name. Use VAULT/ to keep the current name
        #[arg(value_name = "VAULT/NAME", value_parser = parse_destination)]
        to: Destination,
        /// Proceed even if this can break a site's live deploy, or gives up the file's last stored copy
        #[arg(long)]
        force: bool,
        #[command(flatten)]
        wait: WaitArgs,
    },
    /// Add or remove a file's tags
    #[command(after_long_help = examples(&["wcdn files tag photos/cat.jpg pets summer --remove draft"]))]
    Tag {
        /// File ID or VAULT/NAME
        file: String,
        /// Tags to add
        #[arg(value_name = "TAG", required_unless_present = "remove")]
        add: Vec<String>,
        /// Tag to remove; can be repeated
        #[arg(long, value_name = "TAG")]
        remove: Vec<String>,
    },
    /// Move files to the trash, where they can be restored for 30 days
    #[command(after_long_help = examples(&["wcdn files trash photos/cat.jpg photos/dog.jpg"]))]
    Trash {
        /// File IDs or VAULT/NAME paths
        #[arg(value_name = "FILE", required = true)]
        files: Vec<String>,
        /// Proceed even if a site's live deploy uses a file; this can break the site
        #[arg(long)]
        force: bool,
        #[command(flatten)]
        wait: WaitArgs,
    },
    /// Restore files from the trash
    #[command(after_long_help = examples(&["wcdn files restore \"$FILE_ID\""]))]
    Restore {
        /// File IDs, from `wcdn files list --trashed`
        #[arg(value_name = "ID", required = true)]
        files: Vec<String>,
        #[command(flatten)]
        wait: WaitArgs,
    },
    /// Start or stop renewing imported files
    ///
    /// An import buys no storage unless it had --renew. Renewal must also be on for the vault. WCDN buys its own copy of a
    /// deletable blob at once, and renews other blobs shortly before they expire.
    #[command(override_usage = "wcdn files renew [OPTIONS] <FILE>...\n       \
        wcdn files renew [OPTIONS] <--vault <VAULT>|--site <NAME>>")]
    #[command(after_long_help = examples(&["wcdn files renew photos/cat.jpg", "wcdn files renew --vault photos"]))]
    Renew {
        /// File IDs or VAULT/NAME paths
        #[arg(value_name = "FILE", required_unless_present_any = ["vault", "site"], conflicts_with_all = ["vault", "site"])]
        files: Vec<String>,
        /// Apply to every imported file in this site's vault
        #[arg(long, value_name = "NAME", conflicts_with = "vault", value_parser = NonEmptyStringValueParser::new())]
        site: Option<String>,
        /// Apply to every imported file in this vault
        #[arg(long, value_name = "VAULT", value_parser = NonEmptyStringValueParser::new())]
        vault: Option<String>,
        /// Stop renewing the files, so that they expire unless another party extends their storage
        #[arg(long)]
        stop: bool,
        /// Also stop renewing the vault's other files that have the same content. Without it, such a file is an error
        #[arg(long, requires = "stop")]
        force: bool,
        /// Skip the confirmation prompt for --vault and --site. It appears only on a terminal
        #[arg(long, short)]
        yes: bool,
    },
    /// Retry failed uploads to Walrus, using the control plane's saved copy of each file
    #[command(override_usage = "wcdn files retry [OPTIONS] <FILE>...\n       \
        wcdn files retry [OPTIONS] <--vault <VAULT>|--site <NAME>>")]
    #[command(after_long_help = examples(&["wcdn files retry photos/cat.jpg", "wcdn files retry --vault photos"]))]
    Retry {
        /// File IDs or VAULT/NAME paths
        #[arg(value_name = "FILE", required_unless_present_any = ["vault", "site"], conflicts_with_all = ["vault", "site"])]
        files: Vec<String>,
        /// Retry every failed upload of this site
        #[arg(long, value_name = "NAME", conflicts_with = "vault", value_parser = NonEmptyStringValueParser::new())]
        site: Option<String>,
        /// Retry every failed upload in this vault
        #[arg(long, value_name = "VAULT", value_parser = NonEmptyStringValueParser::new())]
        vault: Option<String>,
    },
    /// Permanently delete files and all their versions, and purge them from every edge
    ///
    /// A deleted file's content stays on Walrus until its storage expires. The command prints the URL that still
    /// serves it, and the expiry date. Pins that no other file needs are removed.
    ///
    /// With server-side encryption, only ciphertext stays on Walrus. The file's key is destroyed, unless a copy uses it.
    #[command(name = "delete")]
    #[command(after_long_help = examples(&["wcdn files delete photos/cat.jpg --wait"]))]
    Rm {
        /// File IDs or VAULT/NAME paths
        #[arg(value_name = "FILE", required = true)]
        files: Vec<String>,
        /// Also block the content, so that edges serve it under no URL and for no tenant, and omit it when its batch is
        /// renewed; requires the blocks:write scope
        #[arg(long)]
        block: bool,
        /// Skip the confirmation prompt. It appears only on a terminal: scripts delete without --yes
        #[arg(long, short)]
        yes: bool,
        /// Proceed even if a site's live deploy uses a file; this can break the site
        #[arg(long)]
        force: bool,
        #[command(flatten)]
        wait: WaitArgs,
    },
}

/// The destination of `wcdn files move`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Destination {
    /// Name or ID of the destination vault.
    pub(crate) vault: String,
    /// `None` keeps the current name.
    pub(crate) name: Option<String>,
}

fn parse_destination(text: &str) -> Result<Destination, String> {
    match text.split_once('/') {
        Some((vault, name)) if !vault.is_empty() => {
            let name = Some(name.to_owned()).filter(|name| !name.is_empty());
            Ok(Destination { vault: vault.to_owned(), name })
        }
        _ => Err("expected VAULT/NAME, or VAULT/ to keep the name".to_owned()),
    }
}

/// File filters for a purge. Empty values are rejected, so that an unset shell variable cannot widen the purge.
#[derive(Debug, Clone, Default, ClapArgs)]
pub(crate) struct SelectorArgs {
    /// Purge the files in this vault
    #[arg(long, value_name = "VAULT", conflicts_with_all = ID_ARGS, value_parser = NonEmptyStringValueParser::new())]
    pub(crate) vault: Option<String>,
    /// Purge the files in this tenant's vaults
    #[arg(long = "tenant", alias = "owner", value_name = "TENANT", conflicts_with_all = ID_ARGS, value_parser = NonEmptyStringValueParser::new())]
    pub(crate) owner: Option<String>,
    /// Purge the files that have this tag, and all files in vaults that have this tag
    #[arg(long, value_name = "TAG", conflicts_with_all = ID_ARGS, value_parser = NonEmptyStringValueParser::new())]
    pub(crate) tag: Option<String>,
    /// Purge the files whose names start with this text
    #[arg(long, value_name = "TEXT", conflicts_with_all = ID_ARGS, value_parser = NonEmptyStringValueParser::new())]
    pub(crate) prefix: Option<String>,
    /// Purge the files whose names match this pattern, ignoring case. "*" matches any number of characters, and "?"
    /// matches one character
    #[arg(long, value_name = "PATTERN", conflicts_with_all = ID_ARGS, value_parser = NonEmptyStringValueParser::new())]
    pub(crate) pattern: Option<String>,
}

/// Purge arguments that conflict with the file filters.
const ID_ARGS: [&str; 3] = ["ids", "from_file", "all"];

#[derive(Debug, ClapArgs)]
pub(crate) struct UploadArgs {
    /// Files and folders to upload, or "-" for standard input. Folders are uploaded recursively
    #[arg(value_name = "PATH", required = true)]
    pub(crate) paths: Vec<PathBuf>,
    /// Name or ID of the destination vault
    #[arg(long, value_name = "VAULT")]
    pub(crate) vault: String,
    /// Refuse to upload unless the vault is end-to-end encrypted
    #[arg(long)]
    pub(crate) encrypt: bool,
    /// Refuse to upload unless the vault has server-side or end-to-end encryption
    #[arg(long)]
    pub(crate) require_encryption: bool,
    /// Destination folder in the vault, such as 2026/summer [default: the vault's root]
    #[arg(long, value_name = "FOLDER")]
    pub(crate) prefix: Option<String>,
    /// File name in the vault, when you upload a single file or standard input
    #[arg(long, value_name = "NAME")]
    pub(crate) name: Option<String>,
    /// Skip files and folders that match this gitignore pattern; can be repeated
    ///
    /// Exclude patterns are relative to each folder that you upload. You can list more patterns in a .wcdnignore file.
    #[arg(long, value_name = "PATTERN")]
    pub(crate) exclude: Vec<String>,
    /// After all uploads succeed, trash the vault's files that no longer exist locally; implies --wait
    ///
    /// Files that match an exclude pattern are not trashed. Only files in the vault's destination folder are trashed.
    /// With a trailing slash, `wcdn upload dist/ --delete` can trash files anywhere in the vault, unless you choose a
    /// folder with --prefix. Without a trailing slash, `wcdn upload dist --delete` trashes files only in the vault's
    /// dist/ folder.
    #[arg(long)]
    pub(crate) delete: bool,
    /// Overwrite or trash files even if a site's live deploy uses them; requires the files:write scope
    #[arg(long)]
    pub(crate) force: bool,
    /// List the uploads, exclusions, deletions and risks, estimate the cost and check the size limits, without changing anything
    ///
    /// The command fails if a real upload without a terminal would stop.
    #[arg(long)]
    pub(crate) dry_run: bool,
    /// Stop before uploading anything if the estimated storage cost exceeds this amount of WAL
    #[arg(long, value_name = "WAL", value_parser = parse_budget)]
    pub(crate) max_cost: Option<u64>,
    /// Response header for every uploaded file, such as "Cache-Control: max-age=3600"; can be repeated
    ///
    /// The supported headers are Cache-Control, Content-Disposition, Content-Encoding, Content-Language, Content-Type,
    /// Cross-Origin-Resource-Policy and Expires. Edges send them for named and signed URLs.
    #[arg(long = "header", value_name = "HEADER", value_parser = parse_header)]
    pub(crate) headers: Vec<(String, String)>,
    /// Stop on a warning about a rule or an exclusion, and on a risk even at a terminal
    #[arg(long)]
    pub(crate) strict: bool,
    /// Accept the risks of this file or folder, given by its local path or its name in the vault; can be repeated
    #[arg(long, value_name = "PATH", value_parser = NonEmptyStringValueParser::new())]
    pub(crate) allow: Vec<String>,
    /// Upload a website's _redirects or _headers although edges cannot apply one of its rules
    #[arg(long, value_name = "KIND", value_parser = ["unsupported-rule"])]
    pub(crate) accept: Vec<String>,
    /// Never prompt. This accepts no risk; use --allow or --accept for that
    #[arg(long, short)]
    pub(crate) yes: bool,
    /// Tag to add to every uploaded file; can be repeated
    #[arg(long = "tag", value_name = "TAG")]
    pub(crate) tags: Vec<String>,
    /// Storage period in Walrus epochs (two weeks each on mainnet), at most 53 [default: the vault's setting]
    #[arg(long, value_name = "N", default_value_t = 0, hide_default_value = true)]
    pub(crate) epochs: u32,
    /// Number of files to upload in parallel [default: 32, of which 8 may be above 64 KiB]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=64))]
    pub(crate) jobs: Option<u16>,
    /// Wait until every file is stored on Walrus and available in every region
    #[arg(long)]
    pub(crate) wait: bool,
    /// Maximum time to wait for the files to be stored and served
    #[arg(long, value_name = "DURATION", default_value_t = Span::secs(300))]
    pub(crate) timeout: Span,
}

fn parse_header(text: &str) -> Result<(String, String), String> {
    let (name, value) = text.split_once(':').ok_or("expected \"Name: value\"")?;
    let name = name.trim().to_ascii_lowercase();
    match name == "content-type" || STORED_HEADERS.contains(&name.as_str()) {
        true => Ok((name, value.trim().to_owned())),
        false => {
            Err(format!("the supported headers are content-type, {}", STORED_HEADERS.join(", ")))
        }
    }
}
