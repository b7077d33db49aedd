namespace HaAgent.Hosting.Events;

/// <summary>Log messages about the event journal and webhooks.</summary>
internal static partial class JournalLog
{
    [LoggerMessage(EventId = 7400, Level = LogLevel.Warning, Message = "Event journal: {Problem}")]
    public static partial void JournalProblem(ILogger logger, string problem);

    [LoggerMessage(EventId = 7401, Level = LogLevel.Information, Message = "The event journal {Path} is saved again")]
    public static partial void JournalRecovered(ILogger logger, string path);

    [LoggerMessage(
        EventId = 7410,
        Level = LogLevel.Warning,
        Message = "The webhook {Webhook} has not accepted the event {Id}: {Failure}. The delivery will be retried"
    )]
    public static partial void WebhookFailed(ILogger logger, string webhook, string id, string failure);

    [LoggerMessage(
        EventId = 7411,
        Level = LogLevel.Warning,
        Message = "The event {Id} is not sent to the webhook {Webhook}: {Failure}"
    )]
    public static partial void WebhookEventDropped(ILogger logger, string id, string webhook, string failure);
}
