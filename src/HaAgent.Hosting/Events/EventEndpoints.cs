using System.Globalization;
using HaAgent.Diagnostics.Events;
using HaAgent.Hosting.Rest.AccessControl;
using HaAgent.Hosting.Rest.Endpoints;
using HaAgent.Hosting.Rest.Http;
using HaAgent.Hosting.Rest.Parsing;
using HaAgent.Model.Formats;
using HaAgent.Model.Values;

namespace HaAgent.Hosting.Events;

/// <summary>Handles the requests under <c>/events</c>. All responses come from memory.</summary>
internal sealed class EventEndpoints(EventRecorder recorder) : IRestEndpoints
{
    public void Map(IEndpointRouteBuilder routes)
    {
        routes
            .MapGet("/events", Get)
            .WithMetadata(AccessLevel.Public, new EndpointInput(Query: ["after", "since", "id", "kind", "limit"]))
            .DescribeJson("The event journal of this member", 400);
        routes
            .MapGet("/" + MemberNotes.Path, GetNotes)
            .WithMetadata(AccessLevel.Public)
            .DescribeJson("The causes and operators of recent changes");
        routes
            .MapPost("/" + MemberNotes.Path, Note)
            .WithMetadata(new EndpointInput("""{"subject":"pause"}"""))
            .Describe("Announce a change that the client writes to the DCS", 200);
    }

    private HttpReply Get(HttpRequest request) =>
        ParseQuery(request.GetTarget()) is { } query
            ? HttpReply.Json(200, recorder.Journal.Read(query))
            : HttpReply.Text(400, "after and limit must be whole numbers, and since must be a time in ISO 8601");

    private HttpReply GetNotes() => HttpReply.Ok(recorder.Notebook.Serve(), EventJson.Default.MemberNotes);

    /// <summary>
    /// <c>POST /events/notes</c>: a client announces a change that it is about to write directly to the DCS, so that
    /// the event names the operator.
    /// </summary>
    private HttpReply Note(HttpRequest request)
    {
        var body = RequestBody.Parse(request);
        var subject = ValueParsers.GetText(JsonInput.ToNode(body)?["subject"]);
        if (subject is null || !PrintableText.IsName(subject))
        {
            return HttpReply.Text(400, "expected POST /events/notes with the field subject");
        }

        recorder.NoteRequest(subject, request.GetOrigin());
        return HttpReply.Text(200, "request noted");
    }

    private static EventQuery? ParseQuery(RequestTarget target)
    {
        // In a query, the plus sign of a UTC offset that was not percent-encoded arrives as a space.
        var sinceText = target.GetParameter("since")?.Replace(' ', '+') ?? "1970-01-01";
        var styles = DateTimeStyles.AssumeUniversal;
        if (!DateTimeOffset.TryParse(sinceText, CultureInfo.InvariantCulture, styles, out var since))
        {
            return null;
        }

        var afterText = target.GetParameter("after") ?? "0";
        var limitText = target.GetParameter("limit") ?? $"{int.MaxValue}";
        return Digits.TryParse(afterText, out long after) && Digits.TryParse(limitText, out int limit)
            ? new EventQuery(after, since, target.GetParameter("id"), limit, target.GetParameter("kind"))
            : null;
    }
}
