use proptest::prelude::*;

use super::is_fingerprinted;

/// Names from the build output of public projects, each tool with its hashed names and then its unhashed ones.
const BUILD_OUTPUT: &[(&str, &str, &str)] = &[
    (
        "Vite",
        "assets/index-BM1CCf_G.js assets/index-DOz_-vTD.css assets/vendor-react-es4tH7WT.js \
         assets/erp-hero-3d-Cl45paNM.jpg assets/pdf.worker.min-yatZIOMy.mjs \
         assets/index-55407cb8.css",
        "index.html vite.svg manifest.webmanifest assets/index.js assets/index-BM1CCf_G.js.map",
    ),
    (
        "Next.js",
        "_next/static/chunks/main-app-5016915e7c74366a.js _next/static/css/ded6b86ab9cc0a1f.css \
         _next/static/chunks/pages/_app-e08cfdc8873e0cdf.js _next/static/chunks/1u5zan5bs9a7v.js \
         _next/static/media/569ce4b8f30dc480-s.p.woff2 \
         _next/static/chunks/turbopack-1nd89nns0a-4_.js",
        "_next/static/BUILD_ID/_buildManifest.js _next/static/BUILD_ID/_ssgManifest.js \
         _next/static/css/app/layout.css _next/static/chunks/turbopack-_1m6_4ii._.js",
    ),
    (
        "Astro",
        "_astro/index.DRf8L97S.js _astro/taxi-driver.DT42kP0L_Z1a5Cv.webp \
         _astro/nick-headshot.Pw0K4oT0_1IwMS9.webp",
        "favicon.svg _astro/imagen-desktop.webp",
    ),
    (
        "SvelteKit",
        "_app/immutable/nodes/0.BlHQCr-L.js _app/immutable/chunks/B2YNGnnl.js \
         _app/immutable/assets/0.BMV4_eWz.css _app/immutable/chunks/index.941c3ad3.js",
        "_app/version.json _app/env.js service-worker.js __data.json",
    ),
    (
        "Nuxt",
        "_nuxt/BHmm9PIC.js _nuxt/5hbZ-pyX.js _nuxt/bg_home.fc789b43.png",
        "_nuxt/builds/latest.json _nuxt/builds/meta/d1a9e7b8-fa5c-4b15-9928-f1e020facd64.json \
         _nuxt/builds/meta/e1559bf3.json _payload.json",
    ),
    (
        "webpack and Create React App",
        "static/js/main.f8921527.js static/js/787.7c72fb5f.chunk.js static/css/main.073c9b0a.css \
         static/media/logo.6ce24c58023cc2f8fd88fe9d219db6c6.svg",
        "asset-manifest.json static/js/bundle.js static/js/main.chunk.js logo192.png \
         static/css/main.073c9b0a.css.map",
    ),
    (
        "Angular",
        "main-BZTC2LAX.js polyfills-5CFQRCPP.js styles-JBDF3Y6A.css runtime.fecb31573c19a80b.js \
         polyfills-es2015.4d31cca2afc45cfd85b5.js",
        "main.js styles.css ngsw.json ngsw-worker.js 3rdpartylicenses.txt",
    ),
    (
        "Gatsby",
        "webpack-runtime-e601260fd7ae77e49c7d.js app-697d9dc5bbba5b32d90a.js",
        "page-data/app-data.json page-data/index/page-data.json sw.js icons/icon-512x512.png",
    ),
    ("Parcel", "index.c2dc1f85.js index.178894d8.css logo.4f32dfb3.svg", "app.webmanifest"),
    (
        "Docusaurus",
        "assets/js/runtime~main.c69c1453.js docs/assets/css/styles.4f000462.css \
         assets/images/docsVersionDropdown-35e13cbe46c9923327f30a76a90bff3b.png",
        "img/logo.svg docs/fonts/source-code-pro-latin-wght-normal.woff2",
    ),
    (
        "Hugo",
        "assets/css/stylesheet.bb644850ea46e4d102f1b3dde2fb79b828837ea4af71dd2995e87861ad20a93e.css",
        "css/main.min.css index.json",
    ),
];

/// Names that people choose. None is a fingerprint in any folder.
const NEAR_MISSES: &str = "jquery-3.7.1.min.js photo-20240101.jpg logo-darkmode.svg \
    IMG_12345678.png logo-DarkMode.svg Inter-SemiBold.woff2 Lato-Regular2.woff2 index-darkmode.css \
    index-NavBarV2.js app.20240101.js app.20240101120000.js report-2024dec1.json a.1feb2024.css \
    hero-1024x768.png hero-Logo2024.png styles-DARKMODE.css styles-SUMMER24.css app.deadbeef.js \
    photo-DSC23456.jpg jquery.scrollTo.js NuxtLink.js page-5f0e3a1b.html guide.5f0e3a1b.pdf \
    user-507f1f77bcf86cd799439011.jpg d1a9e7b8-fa5c-4b15-9928-f1e020facd64.png";

#[test]
fn hashed_build_output_is_told_from_the_rest() {
    for (tool, hashed, unhashed) in BUILD_OUTPUT {
        for path in hashed.split_whitespace() {
            assert!(is_fingerprinted(path), "{tool}: {path}");
            assert!(is_fingerprinted(&format!("base/{path}")), "{tool}: base/{path}");
        }
        for path in unhashed.split_whitespace() {
            assert!(!is_fingerprinted(path), "{tool}: {path}");
        }
    }
}

#[test]
fn versions_dates_and_words_are_not_fingerprints() {
    let folders = ["", "assets/", "static/", "media/", "_astro/", "_nuxt/", "_next/static/media/"];
    for name in NEAR_MISSES.split_whitespace() {
        for folder in folders {
            assert!(!is_fingerprinted(&format!("{folder}{name}")), "{folder}{name}");
        }
    }
}

#[test]
fn an_ambiguous_name_depends_on_its_folder() {
    for (path, expected) in [
        ("assets/app-B3xK9aQz.js", true),
        ("js/app-B3xK9aQz.js", false),
        ("assets/config-prodEU01.js", false),
        ("assets/strings-en-US-v2.json", false),
        ("assets/photo-DSC_0012.jpg", false),
        ("assets/logo-4f32dfb3.svg", true),
        ("avatars/ann-4f32dfb3.png", false),
        ("avatars/6ce24c58023cc2f8fd88fe9d219db6c6.png", false),
        ("static/6ce24c58023cc2f8fd88fe9d219db6c6/5a190/photo.png", true),
        ("users/6ce24c58023cc2f8fd88fe9d219db6c6/5a190/photo.png", false),
        (".well-known/key.4f32dfb3.json", false),
    ] {
        assert_eq!(is_fingerprinted(path), expected, "{path}");
    }
}

proptest! {
    #[test]
    fn a_page_is_never_fingerprinted(stem in "(assets/|_astro/)?(\\PC|[-._/a1B]){0,20}") {
        is_fingerprinted(&format!("{stem}.js"));
        let page = format!("{stem}.html");
        prop_assert!(!is_fingerprinted(&page));
    }
}
