//! ZIP archives and OLE compound files: the document that one holds, and the types that use each.

use std::ops::Range;

pub(super) const ZIP: &str = "application/zip";
pub(super) const OLE: &str = "application/x-ole-storage";

const ZIP_ENTRY: &[u8] = b"PK\x03\x04";
const ZIP_DIRECTORY_ENTRY: &[u8] = b"PK\x01\x02";
const OLE_HEADER: &[u8] = b"\xD0\xCF\x11\xE0\xA1\xB1\x1A\xE1";

/// Bytes at the end of an archive that are searched for its directory. That is enough for about 3,000 entries.
const ZIP_TAIL_BYTES: u64 = 256 << 10;

/// Bytes that are read from the start of a compound file's directory.
const OLE_DIRECTORY_BYTES: u64 = 4 << 10;

/// An application whose documents, templates and variants with macros have the same structure.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Office {
    Word,
    Excel,
    PowerPoint,
}

/// A container, and what is known about its content.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Container {
    /// An archive whose entries are unknown.
    Zip,
    /// An archive whose directory has no Office document.
    OtherZip,
    OpenXml(Office),
    Android,
    /// A compound file whose content is unknown.
    Ole,
    /// A compound file of an application other than Office, such as an installer.
    OtherOle,
    LegacyOffice(Office),
}

/// The last entries of an archive's directory.
struct ZipDirectory<'a> {
    names: Vec<&'a [u8]>,
    is_whole: bool,
}

/// Returns the part of a file that lists the content of its container, if it is one. `length` is the file's size.
pub fn directory_range(prefix: &[u8], length: u64) -> Option<Range<u64>> {
    if prefix.starts_with(ZIP_ENTRY) {
        return Some(length.saturating_sub(ZIP_TAIL_BYTES)..length);
    }
    let start = ole_directory_offset(prefix).filter(|start| *start < length)?;
    Some(start..length.min(start + OLE_DIRECTORY_BYTES))
}

impl Container {
    /// Inspects the first bytes of a file, and the bytes in its [`directory_range`] if they are available.
    pub(super) fn detect(prefix: &[u8], directory: Option<&[u8]>) -> Option<Self> {
        if prefix.starts_with(ZIP_ENTRY) {
            let listed = directory.and_then(zip_directory).and_then(|it| Self::of_zip(&it));
            return listed
                .or_else(|| first_office_part(prefix).map(Self::OpenXml))
                .or(Some(Self::Zip));
        }
        if !prefix.starts_with(OLE_HEADER) {
            return None;
        }
        let in_prefix = || prefix.get(usize::try_from(ole_directory_offset(prefix)?).ok()?..);
        Some(directory.or_else(in_prefix).map_or(Self::Ole, Self::of_ole))
    }

    /// Returns the type of the container itself.
    pub(super) fn outer_type(self) -> &'static str {
        match self {
            Self::Zip | Self::OtherZip | Self::OpenXml(_) | Self::Android => ZIP,
            Self::Ole | Self::OtherOle | Self::LegacyOffice(_) => OLE,
        }
    }

    /// Returns the type of the content, if it is known.
    pub(super) fn inner_type(self) -> Option<&'static str> {
        Some(match self {
            Self::Zip | Self::OtherZip | Self::Ole | Self::OtherOle => return None,
            Self::Android => "application/vnd.android.package-archive",
            Self::OpenXml(Office::Word) => {
                "application/vnd.openxmlformats-officedocument.wordprocessingml.document"
            }
            Self::OpenXml(Office::Excel) => {
                "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet"
            }
            Self::OpenXml(Office::PowerPoint) => {
                "application/vnd.openxmlformats-officedocument.presentationml.presentation"
            }
            Self::LegacyOffice(Office::Word) => "application/msword",
            Self::LegacyOffice(Office::Excel) => "application/vnd.ms-excel",
            Self::LegacyOffice(Office::PowerPoint) => "application/vnd.ms-powerpoint",
        })
    }

    /// Returns whether the container can hold a lowercase type.
    pub(super) fn holds(self, media: &str) -> bool {
        match self {
            Self::Zip => open_xml_application(media).is_some() || is_other_zip_type(media),
            Self::OtherZip => is_other_zip_type(media),
            Self::OpenXml(office) => open_xml_application(media) == Some(office),
            // Office wraps a document that has a password in a compound file.
            Self::Ole => is_ole_type(media) || open_xml_application(media).is_some(),
            Self::OtherOle => {
                let documents = [Office::Word, Office::Excel, Office::PowerPoint];
                is_ole_type(media)
                    && !documents.iter().any(|it| Self::LegacyOffice(*it).holds(media))
            }
            Self::Android | Self::LegacyOffice(_) => self.inner_type() == Some(media),
        }
    }

    /// Classifies a compound file by its root's class ID. Many libraries write none, and the streams then decide.
    fn of_ole(directory: &[u8]) -> Self {
        match (u32_at(directory, 80), office_of_streams(directory)) {
            (Some(0x0002_0900 | 0x0002_0906), _) => Self::LegacyOffice(Office::Word),
            (Some(0x0002_0810 | 0x0002_0820), _) => Self::LegacyOffice(Office::Excel),
            (Some(0x6481_8D10), _) => Self::LegacyOffice(Office::PowerPoint),
            (Some(0), Some(office)) => Self::LegacyOffice(office),
            (Some(1..), None) => Self::OtherOle,
            _ => Self::Ole,
        }
    }

    /// Returns `None` if the missing part of the directory would decide.
    fn of_zip(ZipDirectory { names, is_whole }: &ZipDirectory<'_>) -> Option<Self> {
        let has = |name: &str| names.iter().any(|it| it.eq_ignore_ascii_case(name.as_bytes()));
        match names.iter().find_map(|name| office_of_part(name)) {
            Some(office) if has("[Content_Types].xml") => Some(Self::OpenXml(office)),
            Some(_) if !is_whole => None,
            _ if has("AndroidManifest.xml") => Some(Self::Android),
            _ => Some(Self::OtherZip),
        }
    }
}

fn open_xml_application(media: &str) -> Option<Office> {
    let family = media.strip_prefix("application/vnd.openxmlformats-officedocument.");
    let with_macros =
        media.strip_prefix("application/vnd.ms-").filter(|it| it.ends_with("macroenabled.12"));
    match family.or(with_macros)?.split('.').next()? {
        "wordprocessingml" | "word" => Some(Office::Word),
        "spreadsheetml" | "excel" => Some(Office::Excel),
        "presentationml" | "powerpoint" => Some(Office::PowerPoint),
        _ => None,
    }
}

fn is_other_zip_type(media: &str) -> bool {
    const FAMILIES: [&str; 3] = ["vnd.oasis.opendocument.", "vnd.sun.xml.", "vnd.ms-visio."];
    const TYPES: [&str; 12] = [
        "java-archive",
        "oxps",
        "vnd.android.package-archive",
        "vnd.apple.keynote",
        "vnd.apple.numbers",
        "vnd.apple.pages",
        "vnd.apple.pkpass",
        "vnd.google-earth.kmz",
        "vnd.ms-appx",
        "vnd.ms-xpsdocument",
        "vnd.recordare.musicxml",
        "x-xpinstall",
    ];
    let subtype = media.strip_prefix("application/").unwrap_or_default();
    media.ends_with("+zip")
        || media == "model/3mf"
        || TYPES.contains(&subtype)
        || FAMILIES.iter().any(|family| subtype.starts_with(family)) && !media.ends_with("+xml")
}

fn is_ole_type(media: &str) -> bool {
    const TYPES: [&str; 8] = [
        "msword",
        "vnd.ms-excel",
        "vnd.ms-outlook",
        "vnd.ms-powerpoint",
        "vnd.ms-project",
        "vnd.ms-publisher",
        "vnd.visio",
        "x-msi",
    ];
    media.strip_prefix("application/").is_some_and(|subtype| TYPES.contains(&subtype))
}

fn office_of_part(name: &[u8]) -> Option<Office> {
    let folders = [("word/", Office::Word), ("xl/", Office::Excel), ("ppt/", Office::PowerPoint)];
    let found = folders.into_iter().find(|(folder, _)| name.starts_with(folder.as_bytes()));
    found.map(|(_, office)| office)
}

/// Follows the first entries of an archive, as long as they belong to an Office package.
fn first_office_part(mut rest: &[u8]) -> Option<Office> {
    const SHARED_PARTS: [&str; 4] = ["[Content_Types].xml", "_rels/", "docProps/", "customXml/"];
    loop {
        let name_end = 30 + usize::from(u16_at(rest, 26)?);
        let name = rest.get(30..name_end)?;
        if !SHARED_PARTS.iter().any(|part| name.starts_with(part.as_bytes())) {
            return office_of_part(name);
        }
        // A writer that streams its output leaves the entry's size at zero.
        rest = &rest[name_end..];
        rest = &rest[rest.windows(ZIP_ENTRY.len()).position(|it| it == ZIP_ENTRY)?..];
    }
}

/// Reads the entries that are in an archive's `tail`. Returns `None` if the directory is damaged.
fn zip_directory(tail: &[u8]) -> Option<ZipDirectory<'_>> {
    let (end, size) = zip_directory_end(tail)?;
    let start = end.checked_sub(usize::try_from(size).ok()?);
    let first_entry = || tail[..end].windows(4).position(|it| it == ZIP_DIRECTORY_ENTRY);
    let mut rest = &tail[start.or_else(first_entry)?..end];
    let mut names = Vec::new();
    while !rest.is_empty() {
        let header = rest.get(..46).filter(|it| it.starts_with(ZIP_DIRECTORY_ENTRY))?;
        let length_at = |offset| u16_at(header, offset).map(usize::from);
        let name_end = header.len() + length_at(28)?;
        names.push(rest.get(header.len()..name_end)?);
        rest = rest.get(name_end + length_at(30)? + length_at(32)?..)?;
    }
    Some(ZipDirectory { names, is_whole: start.is_some() })
}

/// Returns the position in `tail` at which an archive's directory ends, and its size.
fn zip_directory_end(tail: &[u8]) -> Option<(usize, u32)> {
    const ZIP64_LOCATOR_BYTES: usize = 20;
    let find_last = |bytes: &[u8], mark: &[u8; 4]| bytes.windows(4).rposition(|it| it == mark);
    let end = find_last(tail, b"PK\x05\x06")?;
    // ZIP64 puts its own end record and a locator after the directory.
    if tail[end.saturating_sub(ZIP64_LOCATOR_BYTES)..].starts_with(b"PK\x06\x07") {
        let end = find_last(&tail[..end], b"PK\x06\x06")?;
        return Some((end, u32_at(tail, end + 40)?));
    }
    Some((end, u32_at(tail, end + 12)?))
}

fn ole_directory_offset(prefix: &[u8]) -> Option<u64> {
    let sector_bytes: u64 = if u16_at(prefix, 30)? == 12 { 4096 } else { 512 };
    let sector = u64::from(u32_at(prefix, 48)?);
    prefix.starts_with(OLE_HEADER).then_some((sector + 1) * sector_bytes)
}

/// Returns the application whose main stream is in a compound file's directory.
fn office_of_streams(directory: &[u8]) -> Option<Office> {
    let of_stream = |entry: &[u8; 128]| {
        let name = entry.iter().step_by(2).take(32).take_while(|byte| **byte != 0);
        match Vec::from_iter(name.copied()).as_slice() {
            b"WordDocument" => Some(Office::Word),
            b"Workbook" | b"Book" => Some(Office::Excel),
            b"PowerPoint Document" => Some(Office::PowerPoint),
            _ => None,
        }
    };
    directory.as_chunks::<128>().0.iter().find_map(of_stream)
}

fn u16_at(bytes: &[u8], offset: usize) -> Option<u16> {
    bytes.get(offset..)?.first_chunk().copied().map(u16::from_le_bytes)
}

fn u32_at(bytes: &[u8], offset: usize) -> Option<u32> {
    bytes.get(offset..)?.first_chunk().copied().map(u32::from_le_bytes)
}
