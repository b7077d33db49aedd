using System.Globalization;
using System.Text.Json;
using HaAgent.Diagnostics.Events;
using HaAgent.Events;
using HaAgent.Model.Formats;
using HaAgent.Rest.Http;
using HaAgent.Rest.Parsing;

namespace HaAgent.Rest.Endpoints;

/// <summary>Handles the requests under <c>/events</c>. All responses come from memory.</summary>
internal sealed class EventEndpoints(EventRecorder recorder)
{
    public EventRecorder Recorder => recorder;

    /// <summary><c>GET /events</c> and <c>GET /events/notes</c>.</summary>
    public HttpReply Get(RequestTarget target)
    {
        if (target.Path == "/" + MemberNotes.Path)
        {
            return CreateReply(
                JsonSerializer.SerializeToUtf8Bytes(recorder.Notebook.Serve(), EventJson.Default.MemberNotes)
            );
        }

        return ParseQuery(target) is { } query
            ? CreateReply(recorder.Journal.Read(query))
            : HttpReply.Text(400, "after and limit must be whole numbers, and since must be a time in ISO 8601");
    }

    /// <summary>
    /// <c>POST /events/notes</c>: a client announces a change that it is about to write directly to the DCS, so that
    /// the event names the operator.
    /// </summary>
    public async ValueTask<HttpReply> NoteAsync(RestRequest request)
    {
        var (body, refusal) = await RequestBody.ReadAsync(request);
        if (body is null)
        {
            return refusal!; // ReadAsync returns either a body or a refusal.
        }

        var subject = ValueParsers.GetText(JsonInput.ToNode(body.Value)?["subject"]);
        if (request.Target.Path != "/" + MemberNotes.Path || subject is null || !PrintableText.IsName(subject))
        {
            return HttpReply.Text(400, "expected POST /events/notes with the field subject");
        }

        recorder.NoteRequest(subject, request.GetOrigin());
        return HttpReply.Text(200, "request noted");
    }

    private static HttpReply CreateReply(byte[] body) =>
        HttpReply.Json(200, body) with
        {
            AdditionalHeaderLines = HttpReply.NoSniff,
        };

    private static EventQuery? ParseQuery(RequestTarget target)
    {
        var culture = CultureInfo.InvariantCulture;
        // In a query, the plus sign of a UTC offset that was not percent-encoded arrives as a space.
        var sinceText = target.GetParameter("since")?.Replace(' ', '+') ?? "1970-01-01";
        return
            long.TryParse(target.GetParameter("after") ?? "0", NumberStyles.None, culture, out var after)
            && int.TryParse(
                target.GetParameter("limit") ?? $"{int.MaxValue}",
                NumberStyles.None,
                culture,
                out var limit
            )
            && DateTimeOffset.TryParse(sinceText, culture, DateTimeStyles.AssumeUniversal, out var since)
            ? new EventQuery(after, since, target.GetParameter("id"), limit)
            : null;
    }
}
