//! Checks that released spellings and synonyms mean the same as the current grammar.

use clap::{CommandFactory as _, Parser as _};

use crate::args::{Args, aliases::VALUE_OPTIONS};

const SPELLINGS: &str = "\
alerts create a --metric cpu => alerts rules create a --metric cpu
alerts update list --above 1 => alerts rules update list --above 1
alerts set a --below -1 => alerts rules set a --below -1
alerts delete list => alerts rules delete list
alerts silence list --for 1h --reason x => alerts silences create list --for 1h --reason x
alerts unsilence s => alerts silences delete s
alerts test list => alerts channels test list
barrier --wait => edges ping --wait
block --reason list a/b => blocks create a/b --reason list
unblock a/b => blocks delete a/b
walrus-sites refresh docs.sui --no-wait => sites walrus refresh docs.sui --no-wait
deployments list => deploys --site list
deployments list delete d -y => deploys delete d --site list -y
deployments --profile p blog --json rm d => deploys delete d --site blog --profile p --json
deployments -- delete => deploys --site delete
deployments list --site=blog => deploys list --site blog
domains add a.test --site list => domains create a.test --site list
domains rm a.test --site a => domains delete a.test --site a
events --after 1:2 -f => edges events --after 1:2 -f
explain a/b => cache explain a/b
export --vault list --list f => vaults export --vault list --list f
files mv a/b c/ => files move a/b c/
files rm a/b => files delete a/b
files upload a --vault b => upload a --vault b
hooks => cache hooks
hooks list => cache hooks list
hooks --json create a => cache hooks create a --json
hooks delete a => cache hooks delete a
identity => vaults identity
import --json list - --vault list => vaults import blobs - --vault list --json
import tusky list => vaults import tusky list
import stop i => vaults import stop i
join c => vaults join c
keys me => whoami
keys revoke me => keys delete me
link --for 1h a/b => links create a/b --expires 1h
members list => vaults members --vault list
members create add list => vaults members create list --vault create
members -q list remove k => vaults members delete k --vault list -q
members list leave => vaults members leave --vault list
members list invitations => vaults invitations list --vault list
members list --json invite --uses 2 => vaults invitations create --uses 2 --vault list --json
members list uninvite i => vaults invitations delete i --vault list
members list --vault v => vaults members list --vault v
--profile block nodes => edges --profile block
nodes list => edges list
nodes --json cordon a => edges cordon a --json
nodes uncordon a => edges uncordon a
nodes forget a => edges delete a
regions list => edges regions list
--json regions drain a --force => edges regions drain a --force --json
origins add a http://a.test => origins create a http://a.test
origins remove a => origins delete a
owners list => tenants list
owners limit a --budget 1 => tenants limit a --budget 1
keys create a --owner b => keys create a --tenant b
keys update a --any-owner => keys update a --any-tenant
vaults create a --owner b => vaults create a --tenant b
origins get => origins export
origins set - => origins import -
origins weight --timeout 5s a --wait 7 => origins update a --weight 7 --wait --timeout 5s
pin a/b => cache pins create a/b
unpin a/b => cache pins delete a/b
pins --state held => cache pins --state held
pins list => cache pins list
preload --job j => cache preload --job j
receipt c => edges receipt c
rollback list => rollback --site list
rollback help => rollback --site help
rollback --timeout 5s blog --no-wait d => rollback --site blog --to d --timeout 5s --no-wait
rollback -- blog d => rollback --site blog --to d
rollback d --site blog => rollback --site blog --to d
sites download list --to f => sites download list --to f
sites -q download --to f list d => sites download list --deploy d --to f -q
sites rm list => sites delete list
sites ls => sites list
sites view a => sites show a
stats --node a --top node => stats --edge a --top edge
vaults create a --site => vaults create a --website
vaults update a --site=false => vaults update a --website=false
";

fn read(line: &str) -> Result<Args, clap::Error> {
    Args::read(format!("wcdn {line}").split(' ').map(Into::into))
}

/// Compares both lines with the result of parsing `current` without rewrites or synonyms.
fn assert_same(alias: &str, current: &str) {
    let expected = Args::try_parse_from(format!("wcdn {current}").split(' ')).unwrap();
    for line in [alias, current] {
        let args = read(line).unwrap_or_else(|error| panic!("{line}: {error}"));
        assert_eq!(format!("{args:?}"), format!("{expected:?}"), "{line}");
    }
}

#[test]
fn every_alias_parses_like_its_current_form() {
    for line in SPELLINGS.lines() {
        let (alias, current) = line.split_once(" => ").unwrap();
        assert_same(alias, current);
    }
    let id = format!("-{}", "A".repeat(42));
    assert_same(&format!("pin {id} --wait"), &format!("cache pins create --wait -- {id}"));
}

#[test]
fn rewrites_skip_the_value_of_every_global_option() {
    for option in Args::command().get_arguments().filter(|it| it.get_action().takes_values()) {
        let name = format!("--{}", option.get_long().unwrap());
        assert!(VALUE_OPTIONS.contains(&name.as_str()), "{name}");
    }
}

#[test]
fn missing_and_conflicting_names_are_usage_errors() {
    for line in [
        "sites delete",
        "sites protect",
        "sites unprotect",
        "sites suspend --reason x",
        "sites resume",
        "sites limit --traffic 1TiB",
        "sites show a --site b",
        "vaults members list",
        "vaults invitations create",
        "vaults export",
        "promote ",
        "promote https://--blog.example.com",
        "promote https://blog.example.com",
    ] {
        assert_eq!(read(line).unwrap_err().exit_code(), 2, "{line}");
    }
}

#[test]
fn help_accepts_released_spellings() {
    for (line, command) in [
        ("help members invite", "vaults invitations create"),
        ("help members invitations", "vaults invitations list"),
        ("help members uninvite", "vaults invitations delete"),
        ("members help", "vaults members"),
        ("members help invite", "vaults invitations create"),
        ("members v help invite", "vaults invitations create"),
        ("deployments help delete", "deploys delete"),
        ("alerts help create", "alerts rules create"),
        ("keys --json help me", "whoami"),
        ("import help list", "vaults import blobs"),
        ("origins help weight", "origins update"),
    ] {
        let help = read(line).unwrap_err();
        assert_eq!(help.exit_code(), 0, "{line}");
        assert!(help.to_string().contains(&format!("Usage: wcdn {command} ")), "{line}: {help}");
    }
}
