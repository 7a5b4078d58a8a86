//! The gRPC alert service of `wcdn.admin.v1`.

use tonic::Request;
use wcdn_core::alerts::ops;
use wcdn_proto::pb::admin::v1::{self as admin, alert_service_server::AlertService};

use crate::server::{
    handlers::GrpcHandlers,
    response::{GrpcResult, answer},
};

#[tonic::async_trait]
impl AlertService for GrpcHandlers {
    async fn list_alerts(
        &self,
        request: Request<admin::ListAlertsRequest>,
    ) -> GrpcResult<admin::ListAlertsResponse> {
        answer!(self, request, ops::list, records)
    }

    async fn list_rules(
        &self,
        request: Request<admin::ListRulesRequest>,
    ) -> GrpcResult<admin::ListRulesResponse> {
        answer!(self, request, ops::list_rules, alerting)
    }

    async fn set_rule(
        &self,
        request: Request<admin::SetRuleRequest>,
    ) -> GrpcResult<admin::SetRuleResponse> {
        answer!(self, request, ops::set_rule, records)
    }

    async fn delete_rule(
        &self,
        request: Request<admin::DeleteRuleRequest>,
    ) -> GrpcResult<admin::DeleteRuleResponse> {
        answer!(self, request, ops::delete_rule, records)
    }

    async fn list_channels(
        &self,
        request: Request<admin::ListChannelsRequest>,
    ) -> GrpcResult<admin::ListChannelsResponse> {
        answer!(self, request, ops::list_channels, records, alerting)
    }

    async fn set_channel(
        &self,
        request: Request<admin::SetChannelRequest>,
    ) -> GrpcResult<admin::SetChannelResponse> {
        answer!(self, request, ops::set_channel, records, alerting)
    }

    async fn delete_channel(
        &self,
        request: Request<admin::DeleteChannelRequest>,
    ) -> GrpcResult<admin::DeleteChannelResponse> {
        answer!(self, request, ops::delete_channel, records)
    }

    async fn test_channel(
        &self,
        request: Request<admin::TestChannelRequest>,
    ) -> GrpcResult<admin::TestChannelResponse> {
        answer!(self, request, ops::test_channel, records, alerting)
    }

    async fn create_silence(
        &self,
        request: Request<admin::CreateSilenceRequest>,
    ) -> GrpcResult<admin::CreateSilenceResponse> {
        answer!(self, request, ops::create_silence, records, alerting)
    }

    async fn list_silences(
        &self,
        request: Request<admin::ListSilencesRequest>,
    ) -> GrpcResult<admin::ListSilencesResponse> {
        answer!(self, request, ops::list_silences, records)
    }

    async fn delete_silence(
        &self,
        request: Request<admin::DeleteSilenceRequest>,
    ) -> GrpcResult<admin::DeleteSilenceResponse> {
        answer!(self, request, ops::delete_silence, records)
    }
}
