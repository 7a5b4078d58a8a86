use proptest::prelude::*;

use super::*;

const NOW: SignedUrlRequest = SignedUrlRequest {
    now_s: 1_000,
    client: IpAddr::V4(std::net::Ipv4Addr::LOCALHOST),
    is_head: false,
};

fn secret() -> LinkSecret {
    LinkSecret::new(&[7; 32], "vlt_1", 1)
}

fn link(covers: SignedUrlScope) -> Link {
    Link { until_s: 2_000, key: 1, covers, is_head_only: false, network: None }
}

fn check(text: &str, path: &str, asked: SignedUrlRequest) -> Result<(), LinkRefused> {
    let signed = SignedLink::new(text)?;
    signed.verify(path, asked, |key| (key == 1).then(secret)).map(drop)
}

#[test]
fn signed_file_url_is_valid_only_for_that_file_until_expiry() {
    let text = link(SignedUrlScope::File).sign(&secret(), "a/b.txt");
    assert_eq!(check(&text, "a/b.txt", NOW), Ok(()));
    for path in ["a/b", "a/b.txt/", "a/B.txt", "", "b.txt"] {
        assert_eq!(check(&text, path, NOW), Err(LinkRefused::Changed), "{path}");
    }
    let late = SignedUrlRequest { now_s: 2_000, ..NOW };
    assert_eq!(check(&text, "a/b.txt", late), Err(LinkRefused::Ended));
    assert_eq!(check(&text, "a/c.txt", late), Err(LinkRefused::Changed), "which comes first");
}

#[test]
fn signed_folder_url_is_valid_only_below_that_folder() {
    let text = link(SignedUrlScope::Folder(2)).sign(&secret(), "a/b");
    for path in ["a/b", "a/b/c", "a/b/c/d", "a/b/"] {
        assert_eq!(check(&text, path, NOW), Ok(()), "{path}");
    }
    for path in ["a", "a/bc", "a/c/b", "b/a/b", ""] {
        assert_eq!(check(&text, path, NOW), Err(LinkRefused::Changed), "{path}");
    }
    let all = link(SignedUrlScope::Folder(0)).sign(&secret(), "");
    assert_eq!(check(&all, "whatever/there is", NOW), Ok(()));
}

#[test]
fn signed_url_can_be_restricted_by_network_and_method() {
    let only = Link {
        is_head_only: true,
        network: Some("10.0.0.0/8".parse().unwrap()),
        ..link(SignedUrlScope::File)
    };
    let text = only.sign(&secret(), "a");
    let client = "::ffff:10.1.2.3".parse().unwrap();
    let asked = SignedUrlRequest { client, is_head: true, ..NOW };
    assert_eq!(check(&text, "a", asked), Ok(()));
    assert_eq!(check(&text, "a", SignedUrlRequest { client, ..NOW }), Err(LinkRefused::HeadOnly));
    assert_eq!(
        check(&text, "a", SignedUrlRequest { is_head: true, ..NOW }),
        Err(LinkRefused::Network)
    );
}

#[test]
fn wrong_secrets_and_expired_keys_are_distinguished() {
    let other = LinkSecret::new(&[7; 32], "vlt_2", 1);
    let text = link(SignedUrlScope::File).sign(&other, "a");
    assert_eq!(check(&text, "a", NOW), Err(LinkRefused::Changed));
    let text = Link { key: 2, ..link(SignedUrlScope::File) }.sign(&secret(), "a");
    assert_eq!(check(&text, "a", NOW), Err(LinkRefused::Withdrawn));
}

#[test]
fn the_signature_is_what_other_programs_compute() {
    // python3 -c 'import base64,hmac; print(base64.urlsafe_b64encode(hmac.digest(bytes([7]*32),
    //   b"wcdn link 1\n1798761600~1~f\nphotos/cat.jpg", "sha256")).rstrip(b"=").decode())'
    let secret = LinkSecret::from([7; 32]);
    let link = Link { until_s: 1_798_761_600, ..link(SignedUrlScope::File) };
    assert_eq!(
        link.sign(&secret, "photos/cat.jpg"),
        "1798761600~1~f~2C5Gazf44iGpdcwpwPtv4Ptw1iYfwHYtHWSCX7l2tPA"
    );
}

#[test]
fn fields_are_read_as_they_are_written_and_in_no_other_way() {
    for fields in ["9~1~f", "9~1~d0", "9~1~d2~h~n10.0.0.0_8", "9~1~f~n2001:db8::_32"] {
        assert_eq!(fields.parse::<Link>().unwrap().to_string(), fields);
    }
    for fields in [
        "",
        "9~1",
        "9~1~",
        "09~1~f",
        "+9~1~f",
        "9~1~d",
        "9~1~d256",
        "9~1~f~h~h",
        "9~1~f~n10.0.0.0_8~h",
        "9~1~f~n10.0.0.0/8",
        "9~1~f~n10.0.0.0",
        "9~1~f~x",
    ] {
        assert_eq!(fields.parse::<Link>(), Err(LinkRefused::Malformed), "{fields}");
    }
}

#[test]
fn image_options_have_one_form() {
    for field in ["i", "i_w128", "i_h96_auto", "i_webp", "i_w128_h128_cover_png"] {
        let fields = format!("9~1~d2~h~n10.0.0.0_8~{field}");
        assert_eq!(fields.parse::<LinkToken>().unwrap().to_string(), fields);
    }
    for field in ["i_", "iw1", "i_w0", "i_w01", "i_h1_w1", "i_contain", "i_jpg", "i~i", "i~h"] {
        let fields = format!("9~1~f~{field}");
        assert_eq!(fields.parse::<LinkToken>(), Err(LinkRefused::Malformed), "{fields}");
    }
}

#[test]
fn the_signer_cannot_be_removed_or_replaced() {
    let token: LinkToken = "2000~1~f~h~n127.0.0.0_8~i_w128~k4f8k2m9q1r".parse().unwrap();
    assert_eq!(token.signer, Some("4f8k2m9q1r".parse().unwrap()));
    let text = token.sign(&secret(), "a");
    let request = SignedUrlRequest { is_head: true, ..NOW };
    let verify = |text: &str| SignedLink::new(text)?.verify("a", request, |_| Some(secret()));
    assert_eq!(verify(&text), Ok(token));
    for other in ["", "~k0000000001"] {
        assert_eq!(verify(&text.replace("~k4f8k2m9q1r", other)), Err(LinkRefused::Changed));
    }
    assert_eq!(verify("2000~1~f~k4f8k2m9q10"), Err(LinkRefused::Malformed), "no signature");
    for field in ["k", "k4F8K2M9Q1R", "k4f8k2m9q1r~h", "k4f8k2m9q1r~k0000000001"] {
        let fields = format!("9~1~f~{field}");
        assert_eq!(fields.parse::<LinkToken>(), Err(LinkRefused::Malformed), "{fields}");
    }
}

#[test]
fn a_fixed_variant_cannot_be_removed_changed_or_overlooked() {
    let token: LinkToken = "2000~1~f~h~n127.0.0.0_8~i_w128_h128_cover".parse().unwrap();
    let text = token.sign(&secret(), "a");
    let request = SignedUrlRequest { is_head: true, ..NOW };
    let signed = SignedLink::new(&text).unwrap();
    assert_eq!(signed.verify("a", request, |_| Some(secret())).as_ref(), Ok(&token));
    assert_eq!(LinkToken::unverified(&text).as_ref(), Some(&token));
    for changed in [text.replace("~i_w128_h128_cover", ""), text.replace("_w128", "_w999")] {
        assert_eq!(check(&changed, "a", request), Err(LinkRefused::Changed), "{changed}");
    }
    assert_eq!(signed.check("a", request, |_| Some(secret())), Err(LinkRefused::Malformed));
    assert_eq!(token.to_string().parse::<Link>(), Err(LinkRefused::Malformed));
}

#[test]
fn a_name_is_covered_as_it_is_whatever_is_in_it() {
    for name in ["a b/c d", "100%/20%25", "#1?x=y", "~1~f~", "a\nwcdn link 1", "\u{fc}/\u{1f40b}"] {
        let text = link(SignedUrlScope::File).sign(&secret(), name);
        assert_eq!(check(&text, name, NOW), Ok(()), "{name}");
        assert_eq!(check(&text, &format!("{name} "), NOW), Err(LinkRefused::Changed));
    }
}

proptest! {
    #[test]
    fn no_part_of_a_link_can_be_changed_or_left_out(
        covers in prop_oneof![Just(SignedUrlScope::File), (0u8..3).prop_map(SignedUrlScope::Folder)],
        at: prop::sample::Index,
        to in "[ -~]",
    ) {
        let text = link(covers).sign(&secret(), "a/b/c");
        let at = at.index(text.len());
        prop_assert!(check(text.get(..at).unwrap(), "a/b/c", NOW).is_err());
        let mut changed = text.clone();
        changed.replace_range(at..=at, &to);
        prop_assert_eq!(check(&changed, "a/b/c", NOW).is_ok(), changed == text);
    }

    #[test]
    fn arbitrary_text_never_verifies(text: String, path: String) {
        prop_assert!(check(&text, &path, NOW).is_err());
    }
}
