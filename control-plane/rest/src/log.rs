//! The events of the log: some of them, and as they come.

use std::{convert::Infallible, future::ready, time::Duration};

use axum::{
    Json,
    extract::{
        FromRequestParts as _, WebSocketUpgrade,
        ws::{CloseFrame, Message, WebSocket},
    },
    response::{
        IntoResponse, Response, Sse,
        sse::{Event, KeepAlive},
    },
};
use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use futures_util::{Stream, StreamExt as _, stream};
use http::{HeaderName, HeaderValue, StatusCode, header::CACHE_CONTROL};
use serde::{Deserialize, Serialize};
use tokio::time::{interval, timeout};
use utoipa::{IntoParams, ToSchema};
use wcdn_core::{
    auth::{Caller, Operation},
    log::ops,
    ops::streams::ResponseReceiver,
    refusal::Refusal,
};
use wcdn_json::{Page, position, time};
use wcdn_proto::{Change, Position, pb::admin::v1 as admin};

use crate::server::{error, error::Problem, read::Limit, request::ApiCall};

/// How often a stream without news says that it is alive.
const HEARTBEAT: Duration = Duration::from_secs(15);

/// How long a message may take to leave.
const STALL: Duration = Duration::from_secs(30);

/// What is said was no message, or too long a one.
const PROTOCOL: u16 = 1_002;

/// How long it may take to say why there are no more.
const LAST_WORD: Duration = Duration::from_secs(1);

/// An entry in the event log.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub(crate) struct LogEvent {
    #[schema(example = "1764000000000:42")]
    position: Option<String>,
    #[schema(format = DateTime)]
    committed_at: Option<String>,
    /// Type of the event:
    ///
    /// - `purge`, `block`, `unblock`, `pin`, `unpin`: the named operation was applied to content.
    /// - `origins`: the list of origins changed.
    /// - `key`: an API key was created, updated or revoked.
    /// - `certified`: uploaded blobs are now stored on Walrus.
    /// - `names`: file names or vault settings changed.
    /// - `barrier`: the event only tests delivery to the edges.
    /// - `unknown`: this server does not recognize the event type.
    /// - `begin`: the event is the first message of a stream.
    #[schema(example = "purge")]
    kind: &'static str,
    /// Whether the event applies to all content.
    all: bool,
    ids: Vec<String>,
    /// New revision number of the origin pool, if the event type is "origins".
    revision: Option<u64>,
    /// ID of the API key that changed, if the event type is "key".
    key: Option<String>,
}

/// Which events.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct EventsQuery {
    /// Return events after this position in the event log, in the form `epoch:seq`. By default, the list starts at the
    /// oldest event that is still in the log.
    #[serde(default)]
    #[param(required = false)]
    after: String,
    /// Pagination cursor: the `next` value of the previous page.
    #[serde(default)]
    #[param(required = false)]
    cursor: String,
    /// Maximum number of items per page, up to 1,000. Default: 100.
    #[serde(default)]
    #[param(required = false, maximum = 1_000, value_type = u32)]
    limit: Limit,
}

/// Where to begin.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct After {
    /// Stream events after this position in the event log, in the form `epoch:seq`. Default: only new events. The
    /// `Last-Event-ID` header takes precedence over this parameter.
    #[serde(default)]
    #[param(required = false)]
    after: String,
}

/// List events
#[utoipa::path(get, path = "/events", tag = "events", operation_id = "listEvents",
    params(EventsQuery), responses((status = 200, body = Page<LogEvent>)))]
pub(crate) async fn page(call: ApiCall) -> Result<Json<Page<LogEvent>>, Problem> {
    let (caller, EventsQuery { after, cursor, limit }) =
        call.admit_asking(Operation::TailEvents).await?;
    let after = match (after.is_empty(), cursor.is_empty()) {
        (false, false) => {
            return Err(Refusal::invalid("cursor", "cannot be combined with after").into());
        }
        (false, true) => Some(parse("after", &after)?),
        (true, false) => Some(decoded(&cursor)?),
        (true, true) => None,
    };
    let limit = if limit.0 == 0 { 100 } else { limit.0 };
    let (events, next) =
        ops::page(&call.services.records, &call.services.streams, &caller, after, limit as usize)
            .await?;
    let next = next.map(encoded).unwrap_or_default();
    Ok(Json(Page::new(events, next)))
}

/// Stream events (server-sent events)
///
/// Each event's `id` is its position in the event log. Reconnect with `Last-Event-ID` to resume without missing events.
/// The stream opens with a "begin" event that gives its starting position in the event log.
///
/// The stream closes if the control plane shuts down, the API key expires or is revoked, or the client stops reading.
/// The stream also closes when a new generation of the event log begins, such as after a database restore or failover.
/// Before the stream closes, an "end" event gives the reason.
#[utoipa::path(get, path = "/live", tag = "events", operation_id = "liveEvents",
    params(After, ("Last-Event-ID" = Option<String>, Header, description = "The `id` of the last event that the client received. The stream resumes with the event that follows the \
        one in `Last-Event-ID`.")),
    responses((status = 200, content_type = "text/event-stream", body = String)))]
pub(crate) async fn live(call: ApiCall) -> Result<Response, Problem> {
    let (caller, after) = call.admit_asking(Operation::TailEvents).await?;
    let (begin, responses) = follow(&call, &caller, after).await?;
    Ok(streamed(events(begin, responses)))
}

/// Events as they are sent, with a sign of life where there are none.
pub(crate) fn streamed(
    events: impl Stream<Item = Result<Event, Infallible>> + Send + 'static,
) -> Response {
    let keep_alive = KeepAlive::new().interval(HEARTBEAT).text("alive");
    let stream = Sse::new(events).keep_alive(keep_alive);
    // Proxies would keep events until they have a buffer full of them, or pack them.
    let passed_on = [
        (HeaderName::from_static("x-accel-buffering"), "no"),
        (CACHE_CONTROL, "no-cache, no-transform"),
    ];
    let mut response = stream.into_response();
    for (name, value) in passed_on {
        response.headers_mut().insert(name, HeaderValue::from_static(value));
    }
    response
}

/// The last event of a stream, which says why.
pub(crate) fn ended(refusal: &Refusal) -> Result<Event, axum::Error> {
    let why = serde_json::json!({"code": refusal.reason(), "message": refusal.message()});
    Event::default().event("end").json_data(why)
}

fn events(
    begin: LogEvent,
    responses: ResponseReceiver<admin::TailEventsResponse>,
) -> impl Stream<Item = Result<Event, Infallible>> {
    let responses = responses.map(|next| next.map(LogEvent::from));
    stream::once(ready(Ok(begin))).chain(responses).map(|next| {
        let event = match next {
            Ok(event) => {
                let id = event.position.clone().unwrap_or_default();
                Event::default().id(id).event(event.kind).json_data(event)
            }
            Err(refusal) => ended(&refusal),
        };
        Ok(event.unwrap_or_default())
    })
}

/// Stream events (WebSocket)
///
/// Sends each event as a JSON text message, in the same format as the `/live` endpoint. The first message on the
/// WebSocket is a "begin" event. Send the API key in a header. Browsers cannot set WebSocket headers, so browser
/// clients must read the `/live` endpoint with `fetch` instead.
///
/// When the server closes the WebSocket, the close reason contains a WCDN error code. The close code is one of:
///
/// - 1001: the control plane is shutting down.
/// - 1008: the API key is no longer valid.
/// - 1013: the client stopped reading messages.
/// - 4000 plus an HTTP status: another error occurred, such as 4410 for status 410.
#[utoipa::path(get, path = "/ws", tag = "events", operation_id = "socketEvents", params(After),
    responses((status = 101, description = "The connection was upgraded to a WebSocket.")))]
pub(crate) async fn socket(call: ApiCall) -> Result<Response, Problem> {
    let (caller, after) = call.admit_asking(Operation::TailEvents).await?;
    let mut head = call.head.clone();
    let upgrade = WebSocketUpgrade::from_request_parts(&mut head, &()).await;
    let upgrade = upgrade.map_err(|_| Problem::NoSocket)?;
    let (begin, responses) = follow(&call, &caller, after).await?;
    let tasks = call.services.lifecycle.tasks.clone();
    let upgrade = upgrade.max_message_size(4_096).max_frame_size(4_096);
    Ok(upgrade.on_upgrade(move |socket| tasks.track_future(send(socket, begin, responses))))
}

async fn send(
    mut socket: WebSocket,
    begin: LogEvent,
    mut responses: ResponseReceiver<admin::TailEventsResponse>,
) {
    let text = |event: LogEvent| Message::text(serde_json::to_string(&event).unwrap_or_default());
    let mut heartbeat = interval(HEARTBEAT);
    let mut next = Some(text(begin));
    let why = loop {
        if let Some(message) = next {
            match timeout(STALL, socket.send(message)).await {
                Ok(Ok(())) => {}
                Ok(Err(_)) => break None,
                Err(_) => break Some(closing(&Refusal::Stalled)),
            }
        }
        next = tokio::select! {
            event = responses.next() => match event {
                Some(Ok(event)) => Some(text(LogEvent::from(event))),
                Some(Err(refusal)) => break Some(closing(&refusal)),
                None => break Some(closing(&Refusal::Draining)),
            },
            _ = heartbeat.tick() => Some(Message::Ping(bytes::Bytes::new())),
            // What viewers say is passed over; that they are gone is not.
            said = socket.recv() => match said {
                Some(Ok(Message::Close(_))) | None => break None,
                Some(Err(_)) => break Some(CloseFrame { code: PROTOCOL, reason: "".into() }),
                Some(Ok(_)) => None,
            },
        };
    };
    let end = async {
        if let Some(why) = why {
            // Whoever is gone does not hear it.
            let _unheard = socket.send(Message::Close(Some(why))).await.is_err();
        }
        // Both sides say that they close (RFC 6455 §5.5.1): theirs is read, or ours, which answers it, leaves meanwhile.
        while let Some(Ok(_)) = socket.recv().await {}
    };
    drop(timeout(LAST_WORD, end).await);
}

/// How a WebSocket is closed for a reason (RFC 6455 §7.4.1, and IANA's list for 1013): by the status of the
/// reason where there is no code for it.
fn closing(refusal: &Refusal) -> CloseFrame {
    const AWAY: u16 = 1_001;
    const POLICY: u16 = 1_008;
    const TRY_AGAIN: u16 = 1_013;
    const OWN: u16 = 4_000;
    let reason = refusal.reason();
    let code = match (refusal, error::status(reason, refusal.code())) {
        (Refusal::Draining, _) => AWAY,
        (Refusal::Full { .. } | Refusal::Stalled, _) => TRY_AGAIN,
        (_, StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN) => POLICY,
        (_, status) => OWN + status.as_u16(),
    };
    CloseFrame { code, reason: reason.into() }
}

/// A stream, and what is told first: whoever knows only that misses nothing when they come again.
async fn follow(
    call: &ApiCall,
    caller: &Caller,
    After { after }: After,
) -> Result<(LogEvent, ResponseReceiver<admin::TailEventsResponse>), Problem> {
    let last = call.head.headers.get("last-event-id").map(|value| value.to_str().unwrap_or(""));
    let after = match (last, after.as_str()) {
        (Some(last), _) => parse("Last-Event-ID", last)?,
        (None, "") => call.services.records.log.head(),
        (None, after) => parse("after", after)?,
    };
    let request = admin::TailEventsRequest { after: Some(after.into()), follow: true };
    let responses = call.services.run(caller, request).await?;
    Ok((LogEvent::begin(after), responses))
}

fn parse(field: &str, text: &str) -> Result<Position, Problem> {
    let number = |text: &str| {
        let is_number = !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
        is_number.then(|| text.parse().ok()).flatten()
    };
    let parts = text.split_once(':').and_then(|(epoch, seq)| Some((number(epoch)?, number(seq)?)));
    let shown: String = text.chars().take(60).collect();
    let problem =
        format!("is {shown:?}; expected a log position as epoch:seq, such as 1764000000000:42");
    let (epoch, seq) = parts.ok_or_else(|| Refusal::invalid(field, problem))?;
    Ok(Position { epoch, seq })
}

fn encoded(Position { epoch, seq }: Position) -> String {
    URL_SAFE_NO_PAD.encode([epoch.to_be_bytes(), seq.to_be_bytes()].as_flattened())
}

fn decoded(cursor: &str) -> Result<Position, Problem> {
    let bytes =
        URL_SAFE_NO_PAD.decode(cursor).ok().and_then(|bytes| <[u8; 16]>::try_from(bytes).ok());
    let number = bytes.map(u128::from_be_bytes);
    let number =
        number.ok_or_else(|| Refusal::invalid("cursor", "is not a valid cursor for this list"))?;
    let half = |number: u128| u64::try_from(number & u128::from(u64::MAX)).unwrap_or(0);
    Ok(Position { epoch: half(number >> 64), seq: half(number) })
}

impl LogEvent {
    /// What a stream begins with that tells what comes after a position.
    fn begin(after: Position) -> Self {
        Self {
            position: position(Some(after.into())),
            committed_at: None,
            kind: "begin",
            all: false,
            ids: Vec::new(),
            revision: None,
            key: None,
        }
    }
}

impl From<admin::TailEventsResponse> for LogEvent {
    fn from(response: admin::TailEventsResponse) -> Self {
        let change = response.event.and_then(|event| Change::from_wire(event).ok());
        let change = change.unwrap_or(Change::Unknown { is_ignorable: true });
        let (mut revision, mut key) = (None, None);
        match &change {
            Change::Origins { revision: number } => revision = Some(*number),
            Change::Key(state) => key = Some(state.id.to_string()),
            _ => {}
        }
        Self {
            position: position(response.position),
            committed_at: time(response.committed_at_ms),
            kind: change.kind(),
            all: change.is_of_all(),
            ids: change.ids(),
            revision,
            key,
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn close_code_indicates_whether_to_reconnect() {
        let key = || "ci".to_owned();
        for (refusal, code, reason) in [
            (Refusal::Draining, 1_001, "DRAINING"),
            (Refusal::KeyRevoked { key: key() }, 1_008, "API_KEY_REVOKED"),
            (Refusal::KeyExpired { key: key() }, 1_008, "API_KEY_EXPIRED"),
            (Refusal::VaultsOnly { key: key() }, 1_008, "KEY_LIMITED_TO_VAULTS"),
            (Refusal::Stalled, 1_013, "STREAM_STALLED"),
            (Refusal::Full { what: "streams" }, 1_013, "OVERLOADED"),
            (Refusal::EpochRaised, 4_409, "EPOCH_RAISED"),
            (Refusal::StoreFailed, 4_503, "STORE_FAILED"),
        ] {
            let frame = closing(&refusal);
            assert_eq!((frame.code, frame.reason.as_str()), (code, reason));
        }
    }

    proptest! {
        #[test]
        fn cursor_round_trips(epoch: u64, seq: u64) {
            let at = Position { epoch, seq };
            prop_assert_eq!(decoded(&encoded(at)).unwrap(), at);
            prop_assert_eq!(parse("after", &format!("{epoch}:{seq}")).unwrap(), at);
        }

        #[test]
        fn cursor_parser_never_panics(text: String) {
            let _read_or_refused = (parse("after", &text).is_ok(), decoded(&text).is_ok());
        }
    }
}
