//! What starts a publisher: it makes a wallet, waits for money, and tells what there is.

use std::{
    fs,
    os::unix::{fs::PermissionsExt as _, process::CommandExt as _},
    path::PathBuf,
    process::{Child, Command, Output, Stdio},
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering::SeqCst},
    },
};

use tempfile::TempDir;
use wcdn_tests::{
    deploy::{file, told},
    eventually, helm,
    script::{ScriptedOrigin, ok},
};

/// `walrus`, as far as it is asked: it makes a wallet, and says how a publisher was started.
const WALRUS: &str = r#"#!/bin/sh
echo "walrus $*"
while [ $# -gt 0 ]; do
  if [ "$1" = --path ]; then
    printf 'keystore:\n  File: elsewhere\nenvs:\n  - alias: testnet\n    rpc: "https://elsewhere.example"\n' >"$2"
    echo "active_address: \"0x$(od -An -v -tx1 -N 32 /dev/urandom | tr -d ' \n')\"" >>"$2"
  fi
  shift
done
"#;

/// Of a coin, in its smallest unit.
const ONE: u64 = 1_000_000_000;

/// The address balance that the mock full node reports, as `wallets` prints it.
const UNSPENDABLE: &str = "(unspendable: WAL 50.00 SUI 50.00)";

/// A container, and a full node that says how much its wallet has.
struct Container {
    home: TempDir,
    node: ScriptedOrigin,
    money: Arc<AtomicU64>,
}

/// What runs in it, with all that it started.
struct Started(Child);

/// A number as Protocol Buffers have it, after its tag.
fn field(tag: u8, mut value: u64) -> Vec<u8> {
    let mut bytes = vec![tag];
    while value > 127 {
        bytes.push(u8::try_from(value & 127).unwrap() | 128);
        value >>= 7;
    }
    bytes.push(u8::try_from(value).unwrap());
    bytes
}

/// The answer of a full node: so much in all, fifty of which came as an address balance.
fn balance(coins: u64) -> Vec<u8> {
    let fields = [(24, coins + 50 * ONE), (32, 50 * ONE), (40, coins)].into_iter();
    // Sui omits fields that are zero.
    let fields = fields.filter(|(_, value)| *value > 0);
    let all: Vec<u8> = fields.flat_map(|(tag, value)| field(tag, value)).collect();
    let message = [field(10, all.len() as u64), all].concat();
    let length = u32::try_from(message.len()).unwrap().to_be_bytes();
    let status: &[u8] = b"\x80\0\0\0\x0fgrpc-status:0\r\n";
    ok(&[&[0][..], &length[..], &message[..], status].concat())
}

impl Container {
    async fn with(coins: u64) -> Self {
        let (home, money) = (tempfile::tempdir().unwrap(), Arc::new(AtomicU64::new(coins)));
        let known = Arc::clone(&money);
        let node = ScriptedOrigin::start(move |_| balance(known.load(SeqCst))).await;
        let walrus = home.path().join("walrus");
        fs::write(&walrus, WALRUS).unwrap();
        fs::set_permissions(&walrus, fs::Permissions::from_mode(0o755)).unwrap();
        let script = fs::read_to_string(file("config/publisher.sh")).unwrap();
        let script = script.replace("/opt/walrus/bin/walrus", walrus.to_str().unwrap());
        let script = script.replace("sleep 10", "sleep 0.1").replace("sleep 60", "sleep 0.1");
        fs::write(home.path().join("publisher.sh"), script).unwrap();
        fs::write(home.path().join("jwt"), "a secret").unwrap();
        Self { home, node, money }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.home.path().join(name)
    }

    fn script(&self) -> Command {
        let mut shell = Command::new("sh");
        shell.arg(self.path("publisher.sh")).stdin(Stdio::null());
        shell.env("PUBLISHER_HOME", self.path("volume")).env("PUBLISHER_NETWORK", "testnet");
        shell.env("PUBLISHER_FULL_NODE", self.node.url()).env("PUBLISHER_MAX_BODY", "101");
        shell.env("PUBLISHER_JWT", self.path("jwt"));
        shell
    }

    fn start(&self) -> Started {
        let log = fs::File::create(self.path("log")).unwrap();
        let mut shell = self.script();
        shell.process_group(0).stdout(log.try_clone().unwrap()).stderr(log);
        Started(shell.spawn().unwrap())
    }

    async fn says(&self, words: &str) {
        eventually(words, || async {
            fs::read_to_string(self.path("log")).unwrap().contains(words)
        })
        .await;
    }

    fn address(&self) -> String {
        let wallet = fs::read_to_string(self.path("volume/main/client.yaml")).unwrap();
        wallet.split('"').find(|text| text.starts_with("0x")).unwrap().to_owned()
    }
}

impl Drop for Started {
    fn drop(&mut self) {
        // With the loop that looks after the money.
        let group = format!("-{}", self.0.id());
        let _killed = Command::new("kill").args(["-KILL", "--", &group]).status().is_ok();
        let _reaped = self.0.wait().is_ok();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_wallet_is_made_once_and_used_as_soon_as_it_has_money() {
    let container = Container::with(6 * ONE).await;
    let first = container.start();
    container
        .says("waiting for the wallet to be funded: send at least 7 WAL and 7 SUI to 0x")
        .await;
    let address = container.address();
    container.money.store(8 * ONE, SeqCst);
    container.says(" publisher --bind-address 0.0.0.0:31415").await;
    // One alone, so that a try that is made again meets the wallet that paid for it.
    container.says(" --n-clients 1 ").await;
    container.says(" --sub-wallets-min-balance 6000000000 ").await;
    container.says(" --max-body-size 103424 ").await;
    container.says(" --jwt-decode-secret a secret ").await;
    drop(first);
    let _second = container.start();
    container.says(" publisher --bind-address").await;
    assert_eq!(container.address(), address, "there is money in it");
    let wallet = fs::read_to_string(container.path("volume/main/client.yaml")).unwrap();
    assert!(!wallet.contains("elsewhere"), "{wallet}");
}

#[tokio::test(flavor = "multi_thread")]
async fn wallets_that_are_brought_back_to_a_new_volume_are_used() {
    let (old, new) = (Container::with(8 * ONE).await, Container::with(8 * ONE).await);
    let started = old.start();
    old.says(" publisher --bind-address").await;
    drop(started);
    let address = old.address();
    let paying = "keystore:\n  File: /old/sub/sui_0.keystore\nactive_address: \"0x12\"\n";
    fs::write(old.path("volume/sub/sui_client_0.yaml"), paying).unwrap();
    fs::create_dir(new.path("volume")).unwrap();
    for folder in ["volume/main", "volume/sub"] {
        fs::rename(old.path(folder), new.path(folder)).unwrap();
    }
    let _started = new.start();
    new.says(" publisher --bind-address").await;
    assert_eq!(new.address(), address);
    let paying = fs::read_to_string(new.path("volume/sub/sui_client_0.yaml")).unwrap();
    let keys = new.path("volume/sub/sui_0.keystore").display().to_string();
    assert!(paying.contains(&format!("File: {keys}\n")), "{paying}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restart_pauses_refills_only_while_the_main_wallet_cannot_pay_for_them() {
    // The main wallet is low, but the sub-wallet needs no refill.
    let container = Container::with(6 * ONE).await;
    fs::create_dir_all(container.path("volume/sub")).unwrap();
    fs::write(container.path("volume/sub/sui_client_0.yaml"), "active_address: 0x12\n").unwrap();
    let first = container.start();
    container.says(" --sub-wallets-min-balance 6000000000 ").await;
    drop(first);

    let serving = r#"#!/usr/bin/env python3
import signal, sys
signal.signal(signal.SIGINT, lambda *_: sys.exit("received SIGINT"))
print(*sys.argv, flush=True)
if "publisher" in sys.argv:
    signal.pause()
"#;
    fs::write(container.path("walrus"), serving).unwrap();
    container.money.store(6 * ONE - 1, SeqCst);
    let _second = container.start();
    container.says("refills are paused: send at least 7 WAL").await;
    // This threshold causes no refill now, but allows those of either coin later.
    container.says(" --sub-wallets-min-balance 5999999999 ").await;
    container.money.store(8 * ONE, SeqCst);
    container.says("received SIGINT").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn wal_refills_continue_while_only_sui_is_short() {
    // The mock sees only the head of a request. Its body has 9 bytes besides the address and the coin type.
    let balances = |head: &str| {
        let is_request = |address: usize, coin: usize| {
            head.to_lowercase().contains(&format!("content-length: {}\r", 9 + address + coin))
        };
        let (main, sub) = (66, "0x12".len());
        let (wal, sui) = (66 + "::wal::WAL".len(), "0x2::sui::SUI".len());
        let coins = [
            (main, wal, 100 * ONE),
            (main, sui, ONE / 10),
            (sub, wal, 5 * ONE),
            (sub, sui, 2 * ONE),
        ];
        balance(coins.iter().find(|(address, coin, _)| is_request(*address, *coin)).unwrap().2)
    };
    let mut container = Container::with(0).await;
    container.node = ScriptedOrigin::start(balances).await;
    fs::create_dir_all(container.path("volume/sub")).unwrap();
    fs::write(container.path("volume/sub/sui_client_0.yaml"), "active_address: 0x12\n").unwrap();
    let _started = container.start();
    container.says("some refills are paused").await;
    // The sub-wallet's SUI is not below this threshold, and its WAL is refilled once it is.
    container.says(" --sub-wallets-min-balance 2000000000 --wal-refill-amount 6000000000 ").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_walrus_program_that_cannot_run_is_reported() {
    let container = Container::with(8 * ONE).await;
    fs::write(container.path("walrus"), "#!/bin/sh\nexit 132\n").unwrap();
    let output = container.script().output().unwrap();
    assert_eq!(output.status.code(), Some(2));
    assert!(told(output).contains("walrus-testnet-latest-ubuntu-x86_64-generic"));
}

#[tokio::test(flavor = "multi_thread")]
async fn keys_are_never_written_over() {
    let container = Container::with(8 * ONE).await;
    let keys = container.path("volume/main/sui.keystore");
    fs::create_dir_all(container.path("volume/main")).unwrap();
    fs::write(&keys, "money").unwrap();
    let output = container.script().output().unwrap();
    assert_eq!(output.status.code(), Some(2));
    let said = told(output);
    assert!(said.contains("volume/main has no client.yaml"), "{said}");
    assert_eq!(fs::read_to_string(keys).unwrap(), "money");
}

#[tokio::test(flavor = "multi_thread")]
async fn wallets_command_prints_spendable_and_unspendable_balances() {
    let container = Container::with(1_234_567 * ONE + ONE / 4).await;
    let _started = container.start();
    container.says(" publisher --bind-address").await;
    let Output { stdout, .. } = container.script().arg("wallets").output().unwrap();
    let expected = format!("{} WAL 1234567.25 SUI 1234567.25 {UNSPENDABLE}\n", container.address());
    assert_eq!(String::from_utf8(stdout).unwrap(), expected);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_address_balance_without_coins_is_not_counted() {
    let container = Container::with(0).await;
    let _started = container.start();
    container.says("waiting for the wallet to be funded").await;
    container.says("the wallet has an address balance of WAL 50.00 SUI 50.00").await;
    let Output { stdout, stderr, .. } = container.script().arg("wallets").output().unwrap();
    let expected = format!("{} WAL 0.00 SUI 0.00 {UNSPENDABLE}\n", container.address());
    assert_eq!(String::from_utf8(stdout).unwrap(), expected);
    assert!(String::from_utf8(stderr).unwrap().contains("Convert an address balance"));
}

#[tokio::test(flavor = "multi_thread")]
async fn another_wallet_does_not_take_the_place_of_one_with_money() {
    let container = Container::with(8 * ONE).await;
    let started = container.start();
    container.says(" publisher --bind-address").await;
    drop(started);
    let given = container.path("given");
    fs::create_dir(&given).unwrap();
    fs::write(given.join("client.yaml"), "active_address: \"0x12\"\n").unwrap();
    fs::write(given.join("sui.keystore"), "[]").unwrap();
    let output = container.script().env("PUBLISHER_WALLET", &given).output().unwrap();
    assert_eq!(output.status.code(), Some(2));
    let said = told(output);
    assert!(said.contains(&container.address()) && said.contains("0x12"), "{said}");
}

#[tokio::test(flavor = "multi_thread")]
async fn get_wal_is_rejected_on_mainnet() {
    let container = Container::with(8 * ONE).await;
    let output = container.script().env("PUBLISHER_NETWORK", "mainnet").arg("get-wal").output();
    assert!(told(output.unwrap()).contains("get-wal works only on testnet"));
}

#[test]
fn container_and_chart_start_scripts_are_identical() {
    for name in ["publisher.sh", "scanner.sh"] {
        let text = |path: PathBuf| fs::read_to_string(path).unwrap();
        let ours = text(file(&format!("config/{name}")));
        assert!(ours == text(helm::file("wcdn/files").join(name)), "{name} differs");
    }
}
