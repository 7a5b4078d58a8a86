//! The worker process that resizes images for an edge, one at a time. See `docs/internals/images.md`.

mod color;
mod decode;
mod encode;
mod layout;
mod orientation;
mod pipeline;
mod raster;
mod resample;
mod sandbox;

use std::{
    env, io, panic,
    process::{self, ExitCode},
};

use wcdn_resize::{
    FramedJob,
    wire::{self, EXIT_PANIC, EXIT_USAGE, Settings},
};

fn main() -> ExitCode {
    let arguments: Vec<String> = env::args().skip(1).collect();
    if arguments == ["--version"] {
        println!("wcdn-image {}", env!("CARGO_PKG_VERSION"));
        return ExitCode::SUCCESS;
    }
    let Some(settings) = Settings::from_arguments(&arguments) else {
        eprintln!("wcdn-node starts wcdn-image to resize images; install both in one directory");
        return ExitCode::from(EXIT_USAGE);
    };
    // A panic behind a C interface would abort, which the edge takes for a failed allocation.
    let report = panic::take_hook();
    panic::set_hook(Box::new(move |panic| {
        report(panic);
        process::exit(EXIT_PANIC);
    }));
    match serve(settings) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("wcdn-image: {error}");
            ExitCode::FAILURE
        }
    }
}

/// Runs jobs until standard input closes, which also happens if the edge is killed.
fn serve(settings: Settings) -> io::Result<()> {
    sandbox::enter(settings)?;
    let mut input = io::stdin().lock();
    let mut output = io::stdout().lock();
    loop {
        sandbox::allow_cpu_time(settings.cpu_seconds)?;
        let frame = wire::read_frame(&mut input)?;
        let (job, source) = match wire::read_request(&mut input) {
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => return Ok(()),
            request => request?,
        };
        let result = pipeline::run(FramedJob { job, frame }, source, settings.max_pixels);
        wire::write_response(&mut output, &result)?;
    }
}
