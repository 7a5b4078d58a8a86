//! JSON log lines that keep the sources of errors.

use std::{error::Error, fmt};

use serde_json::Value;
use tracing::{
    Event, Subscriber,
    field::{Field, Visit},
};
use tracing_subscriber::{
    fmt::{FmtContext, FormatEvent, FormatFields, format::Writer},
    registry::LookupSpan,
};

use crate::with_causes;

/// Wraps the JSON format of `tracing-subscriber`, and appends an error's sources to its message. The library lists them
/// only in a separate field, which queries for the message would miss.
pub(super) struct JsonFormatter<F>(pub(super) F);

/// Visitor that completes each error field in a formatted line.
struct ErrorSourceVisitor(String);

impl<S, N, F> FormatEvent<S, N> for JsonFormatter<F>
where
    S: Subscriber + for<'a> LookupSpan<'a>,
    N: for<'a> FormatFields<'a> + 'static,
    F: FormatEvent<S, N>,
{
    fn format_event(
        &self,
        context: &FmtContext<'_, S, N>,
        mut writer: Writer<'_>,
        event: &Event<'_>,
    ) -> fmt::Result {
        let mut line = ErrorSourceVisitor(String::new());
        self.0.format_event(context, Writer::new(&mut line.0), event)?;
        event.record(&mut line);
        writer.write_str(&line.0)
    }
}

impl Visit for ErrorSourceVisitor {
    fn record_error(&mut self, field: &Field, error: &(dyn Error + 'static)) {
        // Quotes inside JSON strings are escaped, so this cannot match within another value.
        let member = |text: String| format!("\"{field}\":{}", Value::from(text));
        self.0 = self.0.replacen(&member(error.to_string()), &member(with_causes(error)), 1);
    }

    fn record_debug(&mut self, _: &Field, _: &dyn fmt::Debug) {}
}

#[cfg(test)]
mod tests {
    use std::{fs, sync::Arc};

    use super::*;

    #[test]
    fn an_error_field_includes_every_source_once() {
        let error = anyhow::anyhow!("unknown issuer")
            .context("bad \"certificate\": unknown issuer")
            .context("cannot connect");
        let error: &(dyn Error + 'static) = error.as_ref();
        let file = tempfile::NamedTempFile::new().unwrap();
        let lines = tracing_subscriber::fmt().with_writer(Arc::new(file.reopen().unwrap()));
        let subscriber = lines.json().flatten_event(true).map_event_format(JsonFormatter).finish();
        let decoy = r#""error":"cannot connect""#;
        tracing::subscriber::with_default(subscriber, || tracing::warn!(decoy, error, "failed"));
        let line: Value = serde_json::from_slice(&fs::read(file.path()).unwrap()).unwrap();
        assert_eq!(line["error"], "cannot connect: bad \"certificate\": unknown issuer");
        assert_eq!((&line["message"], &line["decoy"]), (&"failed".into(), &decoy.into()));
    }
}
