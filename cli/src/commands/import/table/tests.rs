use proptest::prelude::*;
use serde_json::json;
use wcdn_proto::{BlobId, ContentId, ObjectId, QuiltPatchId, written::escape_spreadsheet_formulas};

use super::*;

fn read(text: &str) -> (Vec<FileRow>, Vec<InvalidRow>) {
    let list = super::parse_file_list(text);
    (list.rows, list.invalid_rows)
}

/// Returns the names of a list without damaged lines, in which `A` and `B` stand for two IDs, and its warnings.
fn names(text: &str) -> (Vec<String>, Vec<String>) {
    let list = super::parse_file_list(&with_ids(text));
    assert_eq!(list.invalid_rows, [], "{text}");
    (list.rows.into_iter().map(|row| row.name).collect(), list.warnings)
}

fn with_ids(text: &str) -> String {
    let id = |c| match c {
        'A' => blob(1).to_string(),
        'B' => blob(2).to_string(),
        c => c.to_string(),
    };
    text.chars().map(id).collect()
}

fn blob(n: u8) -> BlobId {
    BlobId::from_bytes([n; 32])
}

fn row(name: &str, content: ContentId) -> FileRow {
    let content = content.to_string().parse().unwrap();
    FileRow { name: name.to_owned(), content, media_type: String::new(), size: None, object: None }
}

#[test]
fn an_export_gives_sizes_and_its_encrypted_rows_are_invalid() {
    let text =
        "name,version,id,size,encryption\na,1,A,0,\nb,1,B,5,server-side\nc,1,B,5,end-to-end\n";
    let (rows, invalid) = read(&with_ids(text));
    assert_eq!(rows, [FileRow { size: Some(0), ..row("a", ContentId::Blob(blob(1))) }]);
    assert_eq!(Vec::from_iter(invalid.iter().map(|row| row.line)), [3, 4]);
}

#[test]
fn a_row_keeps_the_sui_object_that_is_listed_beside_its_content() {
    let (id, object) = (blob(1).to_string(), ObjectId::from_bytes([3; 32]));
    let patch = QuiltPatchId::new(blob(1), 1, 2).unwrap().to_string();
    let created = json!({"newlyCreated": {"blobObject": {"id": object.to_string(), "blobId": id}}});
    let files = json!([{"identifier": "a", "quiltPatchId": patch}]);
    for (text, expected) in [
        (format!("name,id,object\na,{id},{object}"), Some(object)),
        (format!("name,id\n{object},{id}"), None),
        (created.to_string(), Some(object)),
        (json!({"blobStoreResult": created, "storedQuiltBlobs": files}).to_string(), Some(object)),
    ] {
        let objects = Vec::from_iter(read(&text).0.iter().map(|row| row.object));
        assert_eq!(objects, [expected], "{text}");
    }
}

#[test]
fn names_and_ids_are_found_in_any_column_order() {
    let (one, two) = (blob(1), blob(2));
    let [first, second] = [one, two].map(ContentId::Blob);
    for text in [
        format!("cat.jpg,{one}\ndog.jpg,https://a.example/cdn/{two}\n"),
        format!("sep=;\n{one};cat.jpg\r\n{two};dog.jpg"),
        format!("name|id\ncat.jpg|{one}\ndog.jpg|{two}\n"),
        format!("# mine\nURL\tName\nhttps://a.example/v1/blobs/{one}\tcat.jpg\n{two}\tdog.jpg"),
    ] {
        let expected = vec![row("cat.jpg", first), row("dog.jpg", second)];
        assert_eq!(read(&text), (expected, Vec::new()), "{text}");
    }
    assert_eq!(read(&one.to_string()).0, [row("", first)]);
}

#[test]
fn quilt_patch_id_takes_precedence_over_the_blob_id() {
    let patch = QuiltPatchId::new(blob(1), 1, 2).unwrap();
    let text = format!(
        "id,name,blobId,quiltPatchId,mimeType\n8e7c-4f,\"a, b\",{0},{patch},image/png\n9a,c,{0},,\n",
        blob(2)
    );
    let (rows, damaged) = read(&text);
    let media_type = "image/png".to_owned();
    let first = FileRow { media_type, ..row("a, b", ContentId::Patch(patch)) };
    assert_eq!(rows, [first, row("c", ContentId::Blob(blob(2)))]);
    assert!(damaged.is_empty());
}

/// Returns each row of a valid list as `NAME=ID`.
fn summary(text: &str) -> String {
    let (rows, invalid) = read(text);
    assert_eq!(invalid, [], "{text}");
    Vec::from_iter(rows.iter().map(|row| format!("{}={}", row.name, row.content))).join(" ")
}

#[test]
fn the_most_specific_id_wins_under_any_title() {
    let [quilt, other] = [blob(1), blob(2)];
    let patch = QuiltPatchId::new(quilt, 1, 2).unwrap();
    let object = ObjectId::from_bytes([3; 32]);
    let url = format!("/v1/blobs/by-quilt-id/{quilt}/b");
    for (text, expected) in [
        (format!("name,id,blobId\na,{patch},{quilt}"), format!("a={patch}")),
        (format!("name,blobId,source\na,{quilt},/cdn/{patch}"), format!("a={patch}")),
        (format!("name,patchId,id\na,{quilt},{patch}"), format!("a={patch}")),
        (format!("a,{quilt},{object},{patch}"), format!("a={patch}")),
        (format!("name,blobId,url\na,{quilt},{url}"), format!("a={url}")),
        (format!("name,blobId,thumbnail\na,{other},{patch}"), format!("a={other}")),
        (format!("id,name,image\n{object},a,{other}"), format!("a={other}")),
        (format!("name,objectId\na,{object}"), format!("a={object}")),
        (format!("{object},{other}"), format!("{object}={other}")),
        (format!("nft,blobId\n{object},{other}"), format!("{object}={other}")),
        (format!("Blobs of {object}\nname,id\na,{other}"), format!("a={other}")),
        (format!("{patch}\n{quilt}\n{object}"), format!("{patch}={patch} ={quilt} ={object}")),
        (format!("[draft] a,{other}"), format!("[draft] a={other}")),
    ] {
        assert_eq!(summary(&text), expected, "{text}");
    }
    for text in [format!("a,{quilt},{other}"), format!("name,id,url\na,{other},{patch}")] {
        assert!(read(&text).1[0].problem.contains("IDs of different content"), "{text}");
    }
}

#[test]
fn another_id_does_not_replace_a_missing_or_damaged_blob_id() {
    let thumbnail = blob(1).to_string();
    for text in [
        format!("thumbnail,name,blobId\n{thumbnail},a,"),
        json!({"name": "a", "blobId": "damaged", "thumbnail": thumbnail}).to_string(),
        json!({"name": "a", "blobId": null, "thumbnail": thumbnail}).to_string(),
    ] {
        let (rows, invalid) = read(&text);
        assert_eq!((rows.len(), invalid.len()), (0, 1), "{text}");
    }
}

#[test]
fn the_json_of_walrus_tools_is_read() {
    let id = blob(1).to_string();
    let patch = QuiltPatchId::new(blob(1), 1, 2).unwrap().to_string();
    let object = ObjectId::from_bytes([3; 32]).to_string();
    let blob_object = json!({"id": object, "blobId": id, "size": 9, "storage": {"id": "0x4"}});
    let created = json!({"newlyCreated": {"blobObject": blob_object, "cost": 1}});
    let certified = json!({"alreadyCertified": {"blobId": id, "object": object, "endEpoch": 9}});
    let files = json!([{"identifier": "/a", "quiltPatchId": patch}]);
    let stored = |path: &str| json!({"blobStoreResult": created, "path": path});
    for (list, expected) in [
        (created.clone(), format!("={id}")),
        (certified.clone(), format!("={id}")),
        (json!({"blobStoreResult": certified, "storedQuiltBlobs": files}), format!("/a={patch}")),
        (json!([stored("./img/a"), stored("/home/ann/b")]), format!("img/a={id} b={id}")),
        (json!([blob_object]), format!("={id}")),
        (json!([{"id": patch, "blobId": id, "blobObject": blob_object}]), format!("={patch}")),
        (json!([{"identifier": "a", "patch_id": patch, "tags": {}}]), format!("a={patch}")),
        (json!([[id], {"name": "a", "image": object}]), format!("={id} a={object}")),
    ] {
        assert_eq!(summary(&format!("{list:#}")), expected, "{list}");
    }
    assert_eq!(summary(&format!("{created}\n{files}")), format!("={id} /a={patch}"));
    let tagged = json!({"patch_id": patch, "tags": {"Content-Type": "image/png"}});
    assert_eq!(read(&tagged.to_string()).0[0].media_type, "image/png");

    let invalid = json!({"markedInvalid": {"blobId": id}});
    for (text, expected) in [
        (json!({"blobStoreResult": invalid, "storedQuiltBlobs": files}).to_string(), "an error"),
        (json!([stored("/a/b"), stored("/c/b")]).to_string(), "the same name"),
        (json!({"size": 1}).to_string(), "no blob, patch or object ID"),
        (format!("[{created:#},"), "invalid JSON"),
    ] {
        let problems = read(&text).1;
        assert!(problems.len() == 1 && problems[0].problem.contains(expected), "{problems:?}");
    }
}

#[test]
fn a_sitemap_is_read_without_its_log_lines() {
    let id = blob(1);
    let patch = QuiltPatchId::new(id, 1, 2).unwrap();
    let object = ObjectId::from_bytes([3; 32]);
    let text = format!(
        "Using {object} for {id}\n-----\n Resource path   Blob / Quilt Patch ID  Expiration\n-----\n \
         /a,  b.html   {patch}  {object}  2027-01-01 \n /c   {id}         -\n-----\n"
    );
    assert_eq!(summary(&text), format!("/a,  b.html={patch} /c={id}"));
}

#[test]
fn exported_csv_round_trips_through_import() {
    let [one, two] = [1, 2].map(|n| ContentId::Blob(blob(n)));
    let mut writer = csv::WriterBuilder::new().comment(Some(b'#')).from_writer(Vec::new());
    writer.write_record(["vault", "name", "version", "blobId"]).unwrap();
    for (vault, name, version, id) in [
        ("#1", " a ", "1", one),
        ("sep=", "a", "1", two),
        // What it was at first it is again.
        ("#1", "b", "1", one),
        ("#1", "b", "2", two),
        ("#1", "b", "3", one),
        ("#1", "=1;'-2", "1", one),
    ] {
        let name = escape_spreadsheet_formulas(name);
        writer.write_record([vault, &name, version, &id.to_string()]).unwrap();
    }
    let text = String::from_utf8(writer.into_inner().unwrap()).unwrap();
    let [spaced, plain] = [row(" a ", one), row("a", two)];
    let expected = [spaced, plain, row("b", two), row("b", one), row("=1;'-2", one)];
    assert_eq!(read(&text), (expected.to_vec(), Vec::new()), "{text}");
    assert_eq!(read(&format!("name, id\n a , {one}\n")).0, [row("a", one)]);
}

#[test]
fn row_without_a_valid_id_is_reported_with_its_line_number() {
    let truncated = format!("a.png,{}\nb.png,{:.42}\n", blob(1), blob(2).to_string());
    assert!(format!("{:?}", read(&truncated).1).contains("not 42"), "{:?}", read(&truncated));
    let (rows, damaged) = read(&format!("name,id\na,{}\nb,short\nc\n", blob(1)));
    assert_eq!(rows.len(), 1);
    assert_eq!(damaged.iter().map(|it| it.line).collect::<Vec<_>>(), [3, 4]);
}

#[test]
fn a_line_with_an_id_or_column_titles_is_not_a_comment() {
    for text in [
        "name,id\n#1 hit.mp3,A\nb.mp3,B\n",
        "#1 hit.mp3,A\nb.mp3,B",
        "#,name,id\n1,#1 hit.mp3,A\n2,b.mp3,B\n",
        "#;name;id\n#1;#1 hit.mp3;A\n#2;b.mp3;B\n",
        "#name\tid\n#1 hit.mp3\tA\nb.mp3\tB\n",
        "# my songs,\"all of them\nname|id\n#1 hit.mp3|A\n# more\nb.mp3|B\n",
        "# id, and what it is called\n#1 hit.mp3,A\nb.mp3,B\n",
        "1,#1 hit.mp3,A\n2,b.mp3,B\n",
    ] {
        assert_eq!(names(text), (vec!["#1 hit.mp3".into(), "b.mp3".into()], vec![]), "{text}");
    }
}

#[test]
fn a_comment_that_may_be_a_row_gets_a_warning_with_its_line() {
    for text in ["id,name\nA,a\n#B,b\n", "name,id\na,A\n#2 hit.mp3,short\n"] {
        let warning = "line 3 is skipped as a comment: it starts with #";
        assert_eq!(names(text), (vec!["a".into()], vec![warning.into()]), "{text}");
    }
}

#[test]
fn names_are_found_under_unknown_titles_and_below_title_rows() {
    for text in [
        "file_path,blob_id\ncat.jpg,A\ndog.jpg,B\n",
        "datei;blob id\ncat.jpg;A\ndog.jpg;B\n",
        "no,owner,asset,size,blob_id\n1,ann,cat.jpg,1.5 kb,A\n2,ann,dog.jpg,7,B\n",
        "name,walrus reference\ncat.jpg,A\ndog.jpg,B\n",
        "my files, 2026\n\nname;id\ncat.jpg;A\ndog.jpg;B\n",
        "blob,,\nexported today,,\nname,id,\ncat.jpg,A,\ndog.jpg,B,\n",
    ] {
        assert_eq!(names(text).0, ["cat.jpg", "dog.jpg"], "{text}");
    }
    let (named, warnings) = names("blob_id,size\nA,17\n");
    assert_eq!((named, warnings.len()), (vec![String::new()], 1));
}

#[test]
fn a_file_name_column_wins_over_a_title_with_a_warning() {
    let (named, warnings) = names("title,file_path,blob_id\nmy cat,cat.jpg,A\n");
    assert_eq!(named, ["cat.jpg"]);
    assert!(warnings.len() == 1 && warnings[0].contains("using \"file_path\""), "{warnings:?}");
    assert_eq!(names("title,blob_id\nmy cat,A\n"), (vec!["my cat".to_owned()], vec![]));
}

#[test]
fn an_unclear_header_is_an_error_that_names_the_fix() {
    for (text, line, expected) in [
        (
            "old,new,id\na.jpg,b.jpg,A\n",
            1,
            "cannot determine which column has the file names (candidates: \"old\", \"new\"",
        ),
        (
            "# mine\n\nowner,id\nann,A\nann,B\n",
            3,
            "cannot determine which column has the file names (candidates: \"owner\"",
        ),
        ("my files\ncat.jpg,A\n", 1, "no blob ID found; if this line is a header or a title"),
    ] {
        let damaged = read(&with_ids(text)).1;
        assert_eq!(damaged.iter().map(|it| it.line).collect::<Vec<_>>(), [line], "{text}");
        assert!(damaged[0].problem.starts_with(expected), "{damaged:?}");
    }
}

#[test]
fn a_name_with_an_unquoted_separator_is_not_truncated() {
    for text in ["A,press, photo.txt", "press;photo.txt;A", "id,name\nA,press, photo"] {
        let (rows, invalid) = read(&with_ids(text));
        assert_eq!(rows, [], "{text}");
        assert_eq!(invalid[0].problem, TRUNCATED_NAME);
    }
    for text in ["A,press,17", "press,A,a.txt", "id,name,source\nA,press,a.txt"] {
        assert_eq!(names(text).0, ["press"], "{text}");
    }
}

proptest! {
    #[test]
    fn no_json_or_sitemap_makes_the_reader_panic(
        text in r#"(\[\{|\{"id":|Resource path  x\n)([\[\]{},:/ \né1]|"id"|"path"|"blobStoreResult"){0,30}"#,
    ) {
        prop_assert!(read(&text).0.is_empty());
    }

    #[test]
    fn no_list_makes_the_reader_panic(text in "[a-z,;\"\t\n#=]{0,200}") {
        let (rows, damaged) = read(&text);
        prop_assert!(rows.len() + damaged.len() <= text.len());
    }
}
