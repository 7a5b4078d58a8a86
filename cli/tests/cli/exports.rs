//! Vaults that are taken along.

use super::{
    control_plane::{ControlPlane, file},
    program::Shell,
};

#[tokio::test]
async fn export_list_has_current_versions_and_omits_deleted_files() {
    let control_plane = ControlPlane::start().await;
    let shell = Shell::of(&control_plane);
    shell.create_public_vault("photos").await;
    {
        let mut state = control_plane.state();
        state.shelf.files = ["cat.png", "dog.png", "eel.png"]
            .into_iter()
            .zip(1..)
            .map(|(name, number)| file(number, "photos", name, 10))
            .collect();
        for file in &mut state.shelf.files[..2] {
            file.versions = 3;
        }
        // Somebody went back to it.
        let current = state.shelf.files[0].current.as_mut().expect("there is a version");
        current.number = 2;
        state.shelf.fleeting = "fil_2".to_owned();
    }
    let list = shell.run("export --vault photos -q").await.done();
    let versions: Vec<String> = list
        .lines()
        .skip(1)
        .map(|line| line.split(',').skip(1).take(3).collect::<Vec<_>>().join(" "))
        .collect();
    let expected = ["cat.png 1 false", "cat.png 3 false", "cat.png 2 true", "eel.png 1 true"];
    assert_eq!(versions, expected, "{list}");
}

#[tokio::test]
async fn unwritable_export_path_is_named_in_the_error() {
    let control_plane = ControlPlane::start().await;
    let shell = Shell::of(&control_plane);
    shell.create_public_vault("photos").await;
    shell.file("taken", "by a file");
    for (option, told) in [("--to taken", "taken"), ("--list none/a.csv", "none/a.csv")] {
        let failed = shell.run(&format!("export --vault photos {option}")).await.failed(1);
        assert!(failed.starts_with(&format!("cannot write {told}: ")), "{failed}");
    }
}

#[tokio::test]
async fn an_incomplete_catalog_is_reported_and_no_export_destroys_an_earlier_one() {
    let control_plane = ControlPlane::start().await;
    let shell = Shell::of(&control_plane);
    shell.create_public_vault("photos").await;
    let result = shell.run("vaults export photos --catalog a.age").await;
    assert_eq!((result.code, result.stdout.as_str()), (Some(1), "exported 1 file to a.age\n"));
    assert!(result.stderr.contains("b.txt: omitted version 1"), "{}", result.stderr);
    let catalog = std::fs::read(shell.path("a.age")).unwrap();
    assert!(catalog.starts_with(b"age-encryption.org/v1\n"));

    shell.run("vaults export missing --catalog a.age -q").await.failed(1);
    let error = shell.run("vaults export photos --catalog a.age --recipient ann").await.failed(2);
    assert!(error.starts_with("invalid --recipient"), "{error}");
    assert_eq!(std::fs::read(shell.path("a.age")).unwrap(), catalog);

    for kept in ["a.age.1", "a.age.2"] {
        let earlier = std::fs::read(shell.path("a.age")).unwrap();
        let result = shell.run("vaults export photos --catalog a.age -q").await;
        assert!(result.stderr.contains(&format!("a.age as {kept}")), "{}", result.stderr);
        assert_eq!(std::fs::read(shell.path(kept)).unwrap(), earlier);
        assert_ne!(std::fs::read(shell.path("a.age")).unwrap(), earlier);
    }
    assert_eq!(std::fs::read(shell.path("a.age.1")).unwrap(), catalog);
}
