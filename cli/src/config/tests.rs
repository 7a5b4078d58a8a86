use proptest::prelude::*;
use wcdn_proto::Span;

use super::*;

const FILE: &str = r#"
endpoint = "http://head:1"
api_key_file = "head-key"

[profile.staging]
endpoint = "https://staging:2"
"#;

/// A home with the file and its key.
fn home(file: &str) -> tempfile::TempDir {
    let home = tempfile::tempdir().unwrap();
    let folder = home.path().join(".config/wcdn");
    fs::create_dir_all(&folder).unwrap();
    fs::write(folder.join("config.toml"), file).unwrap();
    fs::write(folder.join("head-key"), "wcdn_head\n").unwrap();
    home
}

fn flags(endpoint: Option<&str>, profile: Option<&str>) -> ConnectionArgs {
    ConnectionArgs {
        endpoint: endpoint.map(str::to_owned),
        api_key_file: None,
        ca_file: None,
        profile: profile.map(str::to_owned),
        call_timeout: Span::secs(10),
    }
}

fn read(
    args: ConnectionArgs,
    home: &Path,
    variables: &[(&str, &str)],
) -> Result<Connection, ConfigError> {
    Connection::read(args, |name| {
        let value = variables.iter().find(|(set, _)| *set == name).map(|(_, value)| value.into());
        if name == "HOME" { Some(home.into()) } else { value }
    })
}

fn address(args: ConnectionArgs, home: &Path, variables: &[(&str, &str)]) -> String {
    let ways = read(args, home, variables).unwrap().ways;
    ways.into_iter().map(|way| way.address).collect::<Vec<_>>().join(" ")
}

proptest! {
    #[test]
    fn any_address_is_accepted_or_refused(text in "(https?://)?[ -~]{0,30}") {
        if let Ok(endpoint) = endpoint(&text, None) {
            prop_assert!(endpoint.uri().host().is_some());
        }
    }

    #[test]
    fn any_file_is_read_or_refused(text in r#"(endpoint|ca_file|x) = "[a-z]{0,4}"|\[profile.a\]|[ -~]{0,20}"#) {
        let home = home(&text);
        if let Ok(connection) = read(flags(Some("http://a:1"), None), home.path(), &[("WCDN_API_KEY", "k")]) {
            prop_assert_eq!(&connection.ways[0].address, "http://a:1");
        }
    }
}

#[test]
fn flags_count_more_than_a_profile_than_the_environment_than_the_file() {
    let home = home(FILE);
    let variables = [("WCDN_ENDPOINT", "http://variable:3")];
    let all = flags(Some("http://flag:4"), Some("staging"));
    assert_eq!(address(all, home.path(), &variables), "http://flag:4");
    assert_eq!(address(flags(None, Some("staging")), home.path(), &variables), "https://staging:2");
    assert_eq!(address(flags(None, None), home.path(), &variables), "http://variable:3");
    assert_eq!(address(flags(None, None), home.path(), &[]), "http://head:1");
    // As files of variables have them.
    let quoted = [("WCDN_ENDPOINT", "\"http://a:1\", 'http://b:2'\n")];
    assert_eq!(address(flags(None, None), home.path(), &quoted), "http://a:1 http://b:2");
}

#[test]
fn a_login_overrides_the_top_level_but_its_key_goes_only_to_its_own_endpoint() {
    let login =
        "[profile.default]\nendpoint = 'http://login:5'\napi_key_file = 'credentials/default'\n";
    let home = home(&format!("{FILE}{login}"));
    fs::create_dir(home.path().join(".config/wcdn/credentials")).unwrap();
    fs::write(home.path().join(".config/wcdn/credentials/default"), "wcdn_login").unwrap();
    assert_eq!(address(flags(None, None), home.path(), &[]), "http://login:5");
    let variables = [("WCDN_ENDPOINT", "http://variable:3")];
    assert_eq!(address(flags(None, None), home.path(), &variables), "http://variable:3");
    for (flags, variables, key) in [
        (flags(None, None), &[][..], "wcdn_login"),
        (flags(Some("http://login:5"), None), &[], "wcdn_login"),
        (flags(Some("http://other:6"), None), &[], "wcdn_head"),
        (flags(None, None), &variables, "wcdn_head"),
        (flags(None, Some("staging")), &[], "wcdn_head"),
    ] {
        assert_eq!(read(flags, home.path(), variables).unwrap().key.header(), key);
    }
}

/// Saves a login with the key `wcdn_login`.
fn log_in(home: &Path, trust_rule: Option<&str>) {
    let variable = |name: &str| (name == "HOME").then(|| OsString::from(home));
    let login = profile::Profile::locate(DEFAULT_PROFILE, variable).unwrap();
    let key = ApiKey::parse("wcdn_login", String::new()).unwrap();
    login.save("http://login:5", &key, None, trust_rule).unwrap();
}

#[test]
fn an_empty_variable_never_selects_a_saved_key_or_endpoint() {
    let without_login = home(FILE);
    let with_login = home(FILE);
    log_in(with_login.path(), None);
    for home in [&without_login, &with_login] {
        for name in ["WCDN_API_KEY", "WCDN_ENDPOINT"] {
            let error = read(flags(None, None), home.path(), &[(name, "")]).unwrap_err();
            assert!(error.to_string().starts_with(&format!("{name} is set but empty")), "{error}");
        }
    }
    // A profile that is selected explicitly takes precedence over the variables.
    let empty = [("WCDN_API_KEY", ""), ("WCDN_ENDPOINT", "")];
    assert_eq!(address(flags(None, Some("default")), with_login.path(), &empty), "http://login:5");
}

#[test]
fn only_the_login_of_a_ci_job_applies_with_an_empty_key_variable() {
    let home = home(FILE);
    let connect = |endpoint| read(flags(endpoint, None), home.path(), &[("WCDN_API_KEY", "")]);
    log_in(home.path(), Some("deploy"));
    assert_eq!(connect(None).unwrap().key.header(), "wcdn_login");
    assert!(matches!(connect(Some("http://other:6")), Err(ConfigError::EmptyVariable { .. })));
    log_in(home.path(), None);
    assert!(matches!(connect(None), Err(ConfigError::EmptyVariable { .. })));
}

#[test]
fn a_handwritten_profile_named_default_applies_only_when_it_is_selected() {
    let plain = address(flags(None, None), home(FILE).path(), &[]);
    let home = home(&format!("{FILE}[profile.default]\nendpoint = 'http://default:5'\n"));
    assert_eq!(address(flags(None, None), home.path(), &[]), plain);
    assert_eq!(address(flags(None, Some("default")), home.path(), &[]), "http://default:5");
}

#[test]
fn without_any_word_it_is_the_local_control_plane_but_a_key_is_needed() {
    let empty = tempfile::tempdir().unwrap();
    let with_key = [("WCDN_API_KEY", "wcdn_key")];
    assert_eq!(address(flags(None, None), empty.path(), &with_key), DEFAULT_ENDPOINT);
    let without = read(flags(None, None), empty.path(), &[]);
    assert!(matches!(without, Err(ConfigError::NoKey)));
}

#[test]
fn a_key_is_read_without_the_line_end_and_never_shown() {
    let home = home(FILE);
    let connection = read(flags(None, None), home.path(), &[]).unwrap();
    assert_eq!(connection.key.header(), "wcdn_head");
    assert!(!format!("{connection:?}").contains("wcdn_head"));
    for wrong in ["", "two words", "grün"] {
        let error = ApiKey::parse(wrong, "WCDN_API_KEY".into()).unwrap_err().to_string();
        assert!(wrong.is_empty() || !error.contains(wrong), "{error}");
    }
}

#[test]
fn profiles_and_keys_that_are_not_there_are_named() {
    let nowhere = home(FILE);
    let error = read(flags(None, Some("prod")), nowhere.path(), &[]).unwrap_err().to_string();
    assert!(error.contains("no profile \"prod\" in "), "{error}");
}

#[test]
fn what_is_wrong_in_the_file_is_told_with_its_line_and_without_secrets() {
    let wrong = home("endpoint = \"http://a:1\"\napi_key = \"wcdn_secret\"\n");
    let error = read(flags(None, None), wrong.path(), &[]).unwrap_err().to_string();
    assert!(error.contains("config.toml, line 2: unknown field `api_key`"), "{error}");
    assert!(!error.contains("wcdn_secret"), "{error}");
}

#[test]
fn addresses_without_host_or_port_are_refused() {
    for wrong in
        ["", "localhost", "::1:4501", ":4501", "a:65536", "ftp://a:1", "http://", "http:///x"]
    {
        let error = endpoint(wrong, None).unwrap_err();
        assert!(matches!(error, ConfigError::Address { .. }), "{wrong}: {error}");
    }
}

#[test]
fn a_host_and_a_port_suffice() {
    for (bare, host) in [
        ("127.0.0.1:4501", "127.0.0.1"),
        ("[::1]:4501", "[::1]"),
        ("localhost:4501", "localhost"),
        ("wcdn.example:4501", "wcdn.example"),
    ] {
        let endpoint = endpoint(bare, None).unwrap();
        let uri = endpoint.uri();
        assert_eq!((uri.scheme_str(), uri.host()), (Some("http"), Some(host)), "{bare}");
        assert_eq!(uri.port_u16(), Some(4501));
    }
}

#[test]
fn where_authorities_are_named_it_is_encrypted() {
    let home = tempfile::tempdir().unwrap();
    let missing = home.path().join("ca.pem");
    let error = endpoint("wcdn.example:4501", Some(missing)).unwrap_err();
    assert!(matches!(error, ConfigError::Unreadable { .. }), "{error}");
}

#[test]
fn files_are_read_however_they_were_saved() {
    let home = home("");
    let folder = home.path().join(".config/wcdn");
    let utf16 = |text: &str| text.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<u8>>();
    fs::write(
        folder.join("config.toml"),
        utf16(&format!("\u{feff}{}", FILE.replace('\n', "\r\n"))),
    )
    .unwrap();
    for key in
        ["\u{feff}wcdn_head\r\n".into(), utf16("\u{feff}wcdn_head\r\n"), b"\"wcdn_head\"".to_vec()]
    {
        fs::write(folder.join("head-key"), key).unwrap();
        let connection = read(flags(None, None), home.path(), &[]).unwrap();
        assert_eq!(connection.key.header(), "wcdn_head");
    }
}
