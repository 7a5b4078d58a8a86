//! The control plane's CPU time to acknowledge a small file, by upload route.

use anyhow::Context as _;
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use http::Method;
use wcdn_dev::Latency;
use wcdn_tests::{client::Client, uploader::Uploader};

use super::{Folder, start};
use crate::{
    claims::s3::{client::BUCKET, create_bucket},
    cpu::Stopwatch,
    figures::{Figures, Rounds, Unit},
};

/// Less than a batch, so that building quilts, which all routes share, does not hide a difference. The CLI's last file closes the
/// batch, so its figure can include the start of that work.
const FILES: u32 = 500;
const CONCURRENCY: usize = 8;

#[derive(Clone, Copy)]
enum Route {
    S3,
    Rest,
    Cli,
}

pub(super) async fn measure(rounds: u64) -> anyhow::Result<Figures> {
    let cluster = start(Latency::MAINNET.with_instant_publisher()).await?;
    let control_plane = cluster.control_plane();
    let rest = Uploader {
        client: Client::default(),
        api: format!("http://{}/api/v1", control_plane.http),
        key: control_plane.key.clone(),
    };
    let s3 =
        create_bucket(&rest.api, &rest.key, control_plane.s3.context("S3 is disabled")?.port())
            .await?;
    let upload = format!("upload ./ --vault {BUCKET} --jobs {CONCURRENCY}");

    let mut millis = [(); 3].map(|()| Rounds::default());
    for (seed, route) in
        (0..3 * rounds).zip([Route::S3, Route::Rest, Route::Cli].into_iter().cycle())
    {
        let folder = Folder::new(seed, FILES.into())?;
        let (files, stopwatch) =
            (stream::iter(&folder.files), Stopwatch::start(control_plane.run.pid));
        match route {
            Route::S3 => {
                files
                    .map(Ok)
                    .try_for_each_concurrent(CONCURRENCY, async |(name, content)| {
                        s3.send(Method::PUT, name, &[], content.clone()).await.map(drop)
                    })
                    .await?
            }
            Route::Rest => {
                files
                    .for_each_concurrent(CONCURRENCY, async |(name, content)| {
                        drop(rest.upload_to(BUCKET, name, content).await)
                    })
                    .await
            }
            Route::Cli => folder.run(&cluster, &upload).await?,
        }
        millis[route as usize].0.push(stopwatch.seconds()? * 1e3 / f64::from(FILES));
        // The batch must be stored before the next measurement.
        folder.run(&cluster, &format!("{upload} --wait")).await?;
    }
    cluster.stop().await;

    let mut figures = Figures::new(format!(
        "live-uploads: control plane CPU per 3 kB file, {CONCURRENCY} at a time"
    ));
    let [s3, rest, cli] = millis;
    for (name, millis) in [("REST", rest), ("CLI", cli)] {
        figures.at_most(
            format!("{name} relative to S3"),
            millis.relative_to(&s3).median(),
            1.5,
            Unit::Times,
        );
        figures.detail(format!("{name} {:.2} ms, S3 {:.2} ms", millis.median(), s3.median()));
    }
    Ok(figures)
}
