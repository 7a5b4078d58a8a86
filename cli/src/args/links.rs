//! Arguments of `wcdn links`.

use std::num::NonZeroU32;

use clap::{Args as ClapArgs, Subcommand, builder::NonEmptyStringValueParser};
use wcdn_proto::{
    ByteSize, Region, Span,
    image::{ImageFit, ImageFormat},
    pb::admin::v1::{LinkCoverage, LinkImage},
};

use super::{
    WaitArgs,
    help::{self, examples},
    members::VaultOption,
};
use crate::text::{self, Moment};

#[derive(Debug, ClapArgs)]
pub(crate) struct LinkArgs {
    /// File to share (VAULT/NAME), or a folder (VAULT/FOLDER/), or a whole vault (VAULT/)
    #[arg(value_name = "VAULT/NAME", value_parser = parse_link_target)]
    pub(crate) to: LinkTarget,
    /// Sign a folder or a whole vault. Required if the target ends with "/"
    #[arg(long)]
    pub(crate) folder: bool,
    /// How long the URL stays valid, such as 30m or 7d [default: 1h]
    ///
    /// A signed URL can be valid for up to ten years. To create a URL that lasts longer than one day, your API key must
    /// also be allowed to revoke signed URLs.
    #[arg(long = "expires", alias = "for", value_name = "DURATION")]
    pub(crate) span: Option<Span>,
    /// Exact expiry time, such as 2026-12-31T14:00:00Z, as an alternative to --expires
    #[arg(long, value_name = "TIME", value_parser = text::parse_moment, conflicts_with = "span")]
    pub(crate) until: Option<Moment>,
    /// Print only the URL for this region
    #[arg(long, value_name = "REGION")]
    pub(crate) region: Option<Region>,
    /// Accept the URL only from this IP address range, such as 203.0.113.0/24 [default: any address]
    #[arg(long, value_name = "CIDR", value_parser = NonEmptyStringValueParser::new())]
    pub(crate) network: Option<String>,
    /// Allow only HEAD requests, which return the file's headers but not its content
    #[arg(long)]
    pub(crate) head_only: bool,
    #[command(flatten)]
    pub(crate) image: ImageArgs,
}

/// The variant that a signed URL fixes.
#[derive(Debug, ClapArgs)]
pub(crate) struct ImageArgs {
    /// Serve the image only at this width, and never the original; the vault must resize images
    #[arg(long, value_name = "PIXELS")]
    width: Option<NonZeroU32>,
    /// Serve the image only at this height, and never the original
    #[arg(long, value_name = "PIXELS")]
    height: Option<NonZeroU32>,
    /// How the image fits --width and --height: cover crops it, and contain shows all of it [default: contain]
    #[arg(long, value_name = "FIT", requires = "width", requires = "height")]
    fit: Option<ImageFit>,
    /// Serve the image only in this format, and never the original: auto, webp, jpeg or png [default: the original's format]
    #[arg(long, value_name = "FORMAT")]
    format: Option<ImageFormat>,
}

impl ImageArgs {
    /// Returns the variant, if any flag is set.
    pub(crate) fn to_wire(&self) -> Option<LinkImage> {
        let image = LinkImage {
            width: self.width.map(NonZeroU32::get),
            height: self.height.map(NonZeroU32::get),
            fit: self.fit.map(|fit| fit.as_str().to_owned()),
            format: self.format.map(|format| format.as_str().to_owned()),
        };
        (image != LinkImage::default()).then_some(image)
    }
}

/// Target of a signed URL.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct LinkTarget {
    pub(crate) vault: String,
    /// File or folder path. A folder ends with "/"; empty means the whole vault.
    pub(crate) path: String,
}

impl LinkTarget {
    /// Returns whether the target is a folder or the whole vault.
    pub(crate) fn is_folder(&self) -> bool {
        self.path.is_empty() || self.path.ends_with('/')
    }

    /// Returns the coverage that `--folder` confirms. The path alone confirms nothing: "$vault/$name" with an empty name is a folder.
    pub(crate) fn confirmed_coverage(&self, has_folder_flag: bool) -> LinkCoverage {
        match self.path.as_str() {
            _ if !has_folder_flag => LinkCoverage::File,
            "" => LinkCoverage::Vault,
            _ => LinkCoverage::Folder,
        }
    }
}

fn parse_link_target(text: &str) -> Result<LinkTarget, String> {
    match text.split_once('/') {
        // This is "$vault/$folder/" with an empty folder, which must not sign the whole vault.
        Some((_, "/")) => Err("the folder name is empty; expected VAULT/FOLDER/".to_owned()),
        Some((vault, path)) if !vault.is_empty() => {
            Ok(LinkTarget { vault: vault.to_owned(), path: path.to_owned() })
        }
        _ => Err("expected VAULT/NAME, VAULT/FOLDER/ or VAULT/".to_owned()),
    }
}

fn parse_upload_target(text: &str) -> Result<LinkTarget, String> {
    let file = parse_link_target(text).ok().filter(|target| !target.is_folder());
    file.ok_or_else(|| "expected VAULT/NAME".to_owned())
}

#[derive(Debug, ClapArgs)]
pub(crate) struct LinksArgs {
    #[command(subcommand)]
    pub(crate) command: LinksCommand,
}

#[derive(Debug, Subcommand)]
pub(crate) enum LinksCommand {
    /// Create a signed URL, which gives temporary access to a file or folder without an API key
    ///
    /// Prints one URL if the deployment has a public URL, or else one per region. A signed URL for a folder covers every
    /// file in it, so relative links in HTML pages and playlists work. In a public vault, edges ignore a signed URL's
    /// expiry and restrictions, because the files are public anyway.
    ///
    /// Signed URLs are not stored, so you cannot list or revoke them individually. They stop working when your API key is
    /// revoked. `wcdn links rotate VAULT` revokes all signed URLs of a vault.
    #[command(after_long_help = examples(&[
        "wcdn links create photos/cat.jpg --expires 7d",
        "wcdn links create films/2026/ --folder --region eu-west",
        "wcdn links create photos/ann.jpg --width 128 --height 128 --fit cover",
    ]) + help::LINK)]
    Create(LinkArgs),
    /// Create an upload URL, which lets a browser or another client upload one file without an API key
    ///
    /// Send the file to the URL with PUT, as in `curl -T FILE URL`, or use the URL as a tus endpoint. The URL stops
    /// working after one upload, when it expires, or when you revoke it or your API key.
    #[command(after_long_help = examples(&[
        "wcdn links upload photos/avatars/ann.jpg --max-bytes 10MiB --type image/jpeg",
    ]) + "JSON output:\n  {id, path, url, expiresAt}")]
    Upload(UploadUrlArgs),
    /// Upload URLs of a vault: list, show, delete (revokes one)
    ///
    /// A URL is listed until ten minutes after it expires. An owner of the vault with the files:write scope sees all of its
    /// URLs. Other API keys see those that they created.
    #[command(after_long_help = examples(&["wcdn links uploads list --vault photos"]) + UPLOADS_HELP)]
    Uploads(UploadUrlsArgs),
    /// Revoke all signed URLs of a vault by replacing its signing secret
    #[command(after_long_help = examples(&["wcdn links rotate photos --grace 24h --wait"]))]
    Rotate {
        /// Vault name or ID
        vault: String,
        /// How long existing signed URLs stay valid, such as 24h [default: they are revoked immediately]
        #[arg(long, value_name = "DURATION", default_value_t = Span::secs(0), hide_default_value = true)]
        grace: Span,
        #[command(flatten)]
        wait: WaitArgs,
    },
    /// Print a vault's signing secret and its version number, so that your application can sign URLs itself
    ///
    /// docs/guides/private-files.md explains how to sign a URL.
    #[command(after_long_help = examples(&["wcdn links secret photos"]))]
    Secret {
        /// Vault name or ID
        vault: String,
    },
}

const UPLOADS_HELP: &str = "\
JSON output:
  show: {id, name, state, maxBytes, types, metadata, expiresAt, keyId, file}
  list: {uploadUrls: [...]}";

#[derive(Debug, ClapArgs)]
pub(crate) struct UploadUrlArgs {
    /// File that the URL uploads
    #[arg(value_name = "VAULT/NAME", value_parser = parse_upload_target)]
    pub(crate) to: LinkTarget,
    /// Maximum file size, such as 10MiB
    #[arg(long, value_name = "SIZE")]
    pub(crate) max_bytes: ByteSize,
    /// Allowed media type, such as image/png or 'image/*'. Repeat for several [default: any except HTML, SVG, XML and
    /// JavaScript]
    #[arg(long = "type", value_name = "TYPE")]
    pub(crate) types: Vec<String>,
    /// Time in which the upload must be complete, at most 7d [default: 1h]
    #[arg(long, value_name = "DURATION")]
    pub(crate) expires: Option<Span>,
    /// Metadata field to add to the file and its webhook events. Repeat for several, up to 2 KiB in total
    #[arg(long, value_name = "NAME=VALUE", value_parser = parse_metadata_field)]
    pub(crate) metadata: Vec<(String, String)>,
}

fn parse_metadata_field(text: &str) -> Result<(String, String), &'static str> {
    let (name, value) = text.split_once('=').ok_or("expected NAME=VALUE, such as user=ann")?;
    Ok((name.to_owned(), value.to_owned()))
}

#[derive(Debug, ClapArgs)]
pub(crate) struct UploadUrlsArgs {
    #[command(flatten)]
    pub(crate) of: VaultOption,
    #[command(subcommand)]
    pub(crate) command: Option<UploadUrlsCommand>,
}

#[derive(Debug, Subcommand)]
pub(crate) enum UploadUrlsCommand {
    /// List a vault's upload URLs, without their secrets
    #[command(after_long_help = examples(&["wcdn links uploads list --vault photos"]))]
    List,
    /// Show an upload URL's state and metadata, and the file that it uploaded
    #[command(after_long_help = examples(&["wcdn links uploads show url-4f8k2m9q --vault photos"]))]
    Show {
        /// Upload URL ID
        id: String,
    },
    /// Revoke an upload URL, and stop an upload in progress
    #[command(alias = "revoke")]
    #[command(after_long_help = examples(&["wcdn links uploads delete url-4f8k2m9q --vault photos"]))]
    Delete {
        /// Upload URL ID
        id: String,
    },
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_a_folder_and_a_vault_are_told_apart_by_their_slashes() {
        for (text, vault, path, is_folder) in [
            ("photos/cat.jpg", "photos", "cat.jpg", false),
            ("photos/2026/cat.jpg", "photos", "2026/cat.jpg", false),
            ("photos/2026/", "photos", "2026/", true),
            ("photos/", "photos", "", true),
        ] {
            let linked = parse_link_target(text).unwrap();
            assert_eq!((linked.vault.as_str(), linked.path.as_str()), (vault, path));
            assert_eq!(linked.is_folder(), is_folder, "{text}");
        }
        for text in ["photos", "photos//", "/cat.jpg", "/", ""] {
            assert!(parse_link_target(text).is_err(), "{text}");
        }
    }
}
