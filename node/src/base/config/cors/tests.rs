#[test]
fn all_and_some_do_not_go_together_nor_all_and_credentials() {
    let told = |text: &str| {
        let config: crate::Config = toml::from_str(text).unwrap();
        config.check().map_err(|problems| problems.to_string())
    };
    assert_eq!(told("[cors]\norigins = [\"https://a.example\"]\ncredentials = true\n"), Ok(()));
    assert_eq!(told("[cors]\norigins = []\n"), Ok(()));
    assert_eq!(
        told("[cors]\norigins = [\"*\", \"https://a.example\"]\ncredentials = true\n").unwrap_err(),
        "cors.origins contains both * and specific origins; use one or the other\n\
         cors.credentials is true, but cors.origins contains *; browsers reject this combination, so list the \
         origins explicitly"
    );
    let unfit = toml::from_str::<crate::Config>("[cors]\norigins = [\"https://a/b\"]\n");
    let unfit = unfit.unwrap_err().to_string();
    assert!(unfit.contains("https://a/b is not a valid origin; remove"), "{unfit}");
}
