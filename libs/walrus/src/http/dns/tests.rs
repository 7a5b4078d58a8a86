use super::*;

#[test]
fn addresses_take_turns_within_their_family_ipv6_first() {
    let ip = |text: &str| text.parse::<IpAddr>().unwrap();
    let all = ["192.0.2.1", "2001:db8::1", "192.0.2.2", "192.0.2.3"].map(ip);
    let order = |turn| in_turn(&all, turn).iter().map(ToString::to_string).collect::<Vec<_>>();
    assert_eq!(order(0), ["2001:db8::1", "192.0.2.1", "192.0.2.2", "192.0.2.3"]);
    assert_eq!(order(1), ["2001:db8::1", "192.0.2.2", "192.0.2.3", "192.0.2.1"]);
    let many: Vec<_> = (0..9).map(|n| ip(&format!("192.0.2.{n}"))).collect();
    let tried: std::collections::HashSet<_> = (0..9).flat_map(|n| in_turn(&many, n)).collect();
    assert_eq!(in_turn(&many, 8).len(), MAX_ADDRESSES);
    assert_eq!(tried.len(), 9, "every address has its turn");
}

/// A name server that answers nothing.
async fn silent() -> (tokio::net::UdpSocket, Resolver) {
    let socket = tokio::net::UdpSocket::bind("127.0.0.1:0").await.unwrap();
    let servers = vec![socket.local_addr().unwrap()];
    let options = DnsOptions { servers, timeout: Duration::from_millis(200) };
    (socket, Resolver::new(options))
}

#[tokio::test]
async fn concurrent_lookups_share_one_dns_timeout() {
    let (_socket, resolver) = silent().await;
    let ask = || resolver.addresses("a.example");
    let (one, two, three) = tokio::join!(ask(), ask(), ask());
    let told = one.unwrap_err();
    assert_eq!(told.to_string(), "cannot resolve a.example: DNS lookup timed out after 200ms");
    for shared in [two.unwrap_err(), three.unwrap_err()] {
        assert!(Arc::ptr_eq(&shared.why, &told.why), "the very same answer");
    }
}

#[tokio::test]
async fn cancelled_caller_does_not_abort_a_shared_lookup() {
    let (_socket, resolver) = silent().await;
    // Starts the lookup on the first poll and abandons it on the second.
    let impatient = async {
        tokio::select! {
            biased;
            () = tokio::task::yield_now() => true,
            _ = resolver.addresses("a.example") => false,
        }
    };
    let (has_left, waited) = tokio::join!(impatient, resolver.addresses("a.example"));
    assert!(has_left);
    assert!(waited.is_err(), "it was told, not kept waiting");
}

#[tokio::test]
async fn localhost_needs_no_dns() {
    let (_socket, resolver) = silent().await;
    let found = resolver.addresses("LocalHost").await.unwrap();
    assert_eq!(found, [IpAddr::V4(Ipv4Addr::LOCALHOST), IpAddr::V6(Ipv6Addr::LOCALHOST)]);
}
