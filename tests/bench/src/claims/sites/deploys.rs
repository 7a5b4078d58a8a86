//! Time to redeploy and roll back a large site, until the edges of three distant regions confirm the change.

use anyhow::ensure;
use futures_util::{StreamExt as _, stream};
use tokio::time::Instant;
use wcdn_tests::{
    far::Far,
    sites::{self, Deployer},
    wan::Weather,
};

use crate::figures::{Figures, Unit, quantile};

const SITE: &str = "large";

pub(super) async fn measure(is_quick: bool) -> anyhow::Result<Figures> {
    let (count, rollbacks) = if is_quick { (1_000, 2) } else { (10_000, 10) };
    let weather = Weather::three_regions(0.01);
    let delays = weather.delays[0].clone();
    let far = Far::start(weather, 1, |topology| {
        sites::configure(topology);
        topology.control.storing.quilt_delay = wcdn_proto::Span::secs(1);
    })
    .await;
    // A relay delays only one direction, so it gets the whole round trip.
    delays.iter().enumerate().for_each(|(edge, delay)| far.way(edge).delay(*delay * 2));
    let deployer = Deployer { operator: far.fleet.operator() };
    let vault = deployer.create_site(SITE).await.vault_id;
    // Each file's content is its path. A fifth of the files are assets, which deploys announce to the edges.
    let path = |n| format!("docs/{}/{n}.{}", n / 100, if n % 5 == 0 { "js" } else { "html" });
    let paths: Vec<String> =
        std::iter::once("index.html".into()).chain((1..count).map(path)).collect();
    let mut files: Vec<(&str, &str)> = paths.iter().map(|path| (&**path, &**path)).collect();
    let missing = deployer.create_deploy(sites::manifest(SITE, &files)).await.missing;
    let uploads = stream::iter(&missing).for_each_concurrent(32, async |file| {
        deployer.upload(&vault, file, &[(&file.path, &file.path)]).await;
    });
    uploads.await;
    let original = deployer.deploy(SITE, &files).await;

    let title = format!("sites: deploys of {count} files to three regions, 20 to 120 ms apart");
    let mut figures = Figures::new(title);
    let missing = deployer.create_deploy(sites::manifest(SITE, &files)).await.missing.len();
    figures.at_most("unchanged redeploy: files to upload", missing as f64, 0.0, Unit::Count);
    let started = Instant::now();
    deployer.deploy(SITE, &files).await;
    let seconds = started.elapsed().as_secs_f64();
    figures.at_most("unchanged redeploy: time until confirmed", seconds, 5.0, Unit::Seconds);

    files[0].1 = "changed";
    let changed = deployer.deploy(SITE, &files).await;
    let mut times = Vec::new();
    let targets = [(&original.id, "index.html"), (&changed.id, "changed")];
    for (deploy, page) in targets.into_iter().cycle().take(rollbacks) {
        let started = Instant::now();
        deployer.roll_back(SITE, deploy).await;
        times.push(started.elapsed().as_secs_f64());
        for edge in 0..delays.len() {
            let reply = sites::get(&far.fleet, edge, &format!("{SITE}.localhost"), "/").await;
            ensure!(reply.body == page, "edge {edge} serves another deploy: {reply:?}");
        }
    }
    figures.note("rollback: time until confirmed, p50", quantile(&mut times, 0.5), Unit::Seconds);
    let slowest = quantile(&mut times, 1.0);
    figures.at_most("rollback: time until confirmed, max", slowest, 1.0, Unit::Seconds);
    far.fleet.stop().await;
    Ok(figures)
}
