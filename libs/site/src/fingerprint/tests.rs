use proptest::prelude::*;

use super::{
    Confidence::{Certain, Likely, Possible, Unhashed},
    HashedNames, confidence_by_name,
};

/// The file lists of whole builds. Their folder's README describes the format.
pub(crate) const BUILDS: [&str; 10] = [
    include_str!("../../tests/builds/angular.txt"),
    include_str!("../../tests/builds/astro.txt"),
    include_str!("../../tests/builds/blazor.txt"),
    include_str!("../../tests/builds/next.txt"),
    include_str!("../../tests/builds/pagefind.txt"),
    include_str!("../../tests/builds/parcel.txt"),
    include_str!("../../tests/builds/sveltekit.txt"),
    include_str!("../../tests/builds/unity.txt"),
    include_str!("../../tests/builds/vite.txt"),
    include_str!("../../tests/builds/webpack.txt"),
];

/// Names from the build output of public projects, each tool with its hashed names and then its unhashed ones.
const BUILD_OUTPUT: &[(&str, &str, &str)] = &[
    (
        "Vite",
        "assets/index-BM1CCf_G.js assets/index-DOz_-vTD.css assets/vendor-react-es4tH7WT.js \
         assets/erp-hero-3d-Cl45paNM.jpg assets/pdf.worker.min-yatZIOMy.mjs \
         assets/index-55407cb8.css assets/index-BM1CCf_G.js.map",
        "index.html vite.svg manifest.webmanifest assets/index.js",
    ),
    (
        "Next.js",
        "_next/static/chunks/main-app-5016915e7c74366a.js _next/static/css/ded6b86ab9cc0a1f.css \
         _next/static/chunks/pages/_app-e08cfdc8873e0cdf.js _next/static/chunks/1u5zan5bs9a7v.js \
         _next/static/media/569ce4b8f30dc480-s.p.woff2 \
         _next/static/chunks/turbopack-1nd89nns0a-4_.js",
        "_next/static/css/app/layout.css _next/static/chunks/turbopack-_1m6_4ii._.js",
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
        "_nuxt/BHmm9PIC.js _nuxt/5hbZ-pyX.js _nuxt/bg_home.fc789b43.png \
         _nuxt/builds/meta/d1a9e7b8-fa5c-4b15-9928-f1e020facd64.json",
        "_nuxt/builds/latest.json _payload.json",
    ),
    (
        "webpack and Create React App",
        "static/js/main.f8921527.js static/js/787.7c72fb5f.chunk.js static/css/main.073c9b0a.css \
         static/media/logo.6ce24c58023cc2f8fd88fe9d219db6c6.svg",
        "asset-manifest.json static/js/bundle.js static/js/main.chunk.js logo192.png",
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
    photo-DSC23456.jpg jquery.scrollTo.js NuxtLink.js page-5f0e3a1b.html \
    user-507f1f77bcf86cd799439011.jpg d1a9e7b8-fa5c-4b15-9928-f1e020facd64.png";

/// Returns a path with a hash of Rollup, whose leading digit has only two bits and is omitted if it is zero.
fn vite_path(state: &mut u64, extension: &str) -> String {
    const DIGITS: &[u8] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
    let mut digit = |count: u64| {
        *state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        char::from(DIGITS[usize::try_from((*state >> 40) % count).unwrap()])
    };
    let leading = Some(digit(4)).filter(|it| *it != 'A');
    let hash: String = leading.into_iter().chain((0..8).map(|_| digit(64))).take(8).collect();
    format!("assets/part-{hash}.{extension}")
}

#[test]
fn every_name_of_a_whole_build_is_graded_correctly() {
    for (list, base) in BUILDS.into_iter().flat_map(|list| [(list, ""), (list, "base/")]) {
        let (tool, lines) = list.split_once('\n').unwrap();
        let entries = lines.lines().map(|line| line.split_once(' ').unwrap());
        let files: Vec<_> = entries.map(|(label, path)| (label, format!("{base}{path}"))).collect();
        let hashed = HashedNames::new(files.iter().map(|(_, path)| path.as_str()));
        for (label, path) in &files {
            assert_eq!(hashed.contains(path), *label == "hashed", "{tool}: {path}");
        }
    }
}

#[test]
fn hashed_build_output_is_told_from_the_rest() {
    for (tool, hashed, unhashed) in BUILD_OUTPUT {
        let names = HashedNames::new(hashed.split_whitespace().chain(unhashed.split_whitespace()));
        for path in hashed.split_whitespace() {
            assert!(names.contains(path), "{tool}: {path}");
        }
        for path in unhashed.split_whitespace() {
            assert!(!names.contains(path), "{tool}: {path}");
        }
    }
}

#[test]
fn a_vite_folder_keeps_every_script_and_none_of_the_files_that_people_added() {
    const COUNT: usize = 5_000;
    const COPIED: &str = "logo-darkmode.svg logo-DarkMode.svg team-portrait.jpg hero-1024x768.png \
        Inter-SemiBold.woff2 photo-20240101.jpg photo-DSC_0012.jpg customer-invoices.pdf \
        staff-salaries.json hero-Logo2024.png customers.json app.js app-settings.js \
        theme-darkmode.css jquery.validate.js my-old-code.js";
    let mut state = 1;
    let scripts: Vec<_> = (0..COUNT).map(|_| vite_path(&mut state, "js")).collect();
    let images: Vec<_> = (0..COUNT).map(|_| vite_path(&mut state, "png")).collect();
    let copied: Vec<_> = COPIED.split_whitespace().map(|name| format!("assets/{name}")).collect();
    let hashed = HashedNames::new(scripts.iter().chain(&images).chain(&copied).map(String::as_str));
    let percent = |paths: &[String], least| {
        paths.iter().filter(|path| hashed.confidence(path) >= least).count() * 100 / COUNT
    };
    assert_eq!(percent(&scripts, Likely), 100);
    assert!(percent(&images, Likely) >= 99);
    assert!(percent(&scripts, Certain) >= 93);
    for path in &copied {
        assert!(!hashed.contains(path), "{path}");
    }
}

#[test]
fn versions_dates_and_words_are_not_fingerprints() {
    let folders = ["", "assets/", "static/", "media/", "_astro/", "_nuxt/", "_next/static/media/"];
    for folder in folders {
        let paths: Vec<_> =
            NEAR_MISSES.split_whitespace().map(|name| format!("{folder}{name}")).collect();
        let hashed = HashedNames::new(paths.iter().map(String::as_str));
        for path in &paths {
            assert!(!hashed.contains(path), "{path}");
        }
    }
}

#[test]
fn the_grade_of_a_name_depends_on_its_place() {
    for (path, expected) in [
        ("assets/app-B3xK9aQz.js", Certain),
        ("js/app-B3xK9aQz.js", Certain),
        ("assets/app-B3xK9aQz.js.map", Likely),
        ("assets/index.html-B3xK9aQz.js", Certain),
        ("assets/page-B3xK9aQz.html.gz", Unhashed),
        ("assets/config-prodEU01.js", Possible),
        ("runtime-settings.js", Unhashed),
        ("_nuxt/settings.js", Possible),
        ("assets/strings-en-US-v2.json", Possible),
        ("assets/logo-4f32dfb3.svg", Certain),
        ("models/chair-4f32dfb3.glb", Likely),
        ("guide.5f0e3a1b.pdf", Certain),
        ("static/js/main.12345678.js", Likely),
        ("invoice.12345678.pdf", Possible),
        ("app-5016915e7c74366a_bg.wasm", Certain),
        ("avatars/6ce24c58023cc2f8fd88fe9d219db6c6.png", Possible),
        ("static/6ce24c58023cc2f8fd88fe9d219db6c6/5a190/photo.png", Certain),
        ("users/6ce24c58023cc2f8fd88fe9d219db6c6/5a190/photo.png", Unhashed),
        ("_framework/Vendor.XyzGrpc2.wasm", Unhashed),
        (".well-known/key.4f32dfb3.json", Unhashed),
    ] {
        assert_eq!(confidence_by_name(path), expected, "{path}");
    }
}

#[test]
fn a_folder_of_ids_is_no_evidence() {
    let avatars = ["6ce24c58023cc2f8fd88fe9d219db6c6", "35e13cbe46c9923327f30a76a90bff3b"];
    let paths = avatars.map(|id| format!("avatars/{id}.png"));
    let hashed = HashedNames::new(paths.iter().map(String::as_str).chain(["main.5f0e3a1b.js"]));
    assert!(!paths.iter().any(|path| hashed.contains(path)));
}

proptest! {
    #[test]
    fn a_page_is_never_fingerprinted(stem in "(assets/|_astro/)?(\\PC|[-._/a1B]){0,20}") {
        confidence_by_name(&format!("{stem}.js"));
        let page = format!("{stem}.html");
        prop_assert_eq!(confidence_by_name(&page), Unhashed);
    }
}
