using HaAgent.Core.Node;
using HaAgent.Model.Events;
using HaAgent.Model.Values;

namespace HaAgent.Diagnostics.Events;

/// <summary>
/// Reports when problems begin and end. A momentary problem causes no event, and one that comes and goes causes one
/// pair of events. Each event has the time of the change, although it is recorded later.
/// </summary>
/// <param name="describeEnd">Returns the message for the end of a problem.</param>
internal sealed class ProblemReporter(IEventSink sink, LocalEventWriter writer, Func<string, string> describeEnd)
{
    private static readonly TimeSpan MinDuration = TimeSpan.FromSeconds(1);

    /// <summary>A problem that returns within this time has not ended.</summary>
    private static readonly TimeSpan MinAbsence = TimeSpan.FromSeconds(15);

    /// <summary>The problems that have not ended, by their text without numbers.</summary>
    private readonly Dictionary<string, Occurrence> _open = [];

    private Occurrence? _current;
    private Occurrence? _lastReported;

    /// <param name="problem">The problem in this iteration; null if there is none.</param>
    public void Update(NodeView view, string? problem)
    {
        // The problem of the previous iteration has been published until now.
        Extend(view, _current);
        _current = null;
        if (problem is not null)
        {
            var key = LocalEventWriter.RemoveNumbers(problem);
            _current = _open.GetValueOrDefault(key) ?? new Occurrence(view.At);
            _current.Text = problem;
            _open[key] = _current;
            Extend(view, _current);
        }

        foreach (var (key, occurrence) in _open)
        {
            if (view.At >= occurrence.Until + MinAbsence)
            {
                _open.Remove(key);
            }
        }

        // A member shows only its most important problem, so one that another has replaced may not be resolved.
        if (_lastReported is { } last && _open.Count == 0)
        {
            _lastReported = null;
            Record(view, EventKinds.ProblemResolved, describeEnd(last.Text), last.Until);
        }
    }

    private void Extend(NodeView view, Occurrence? occurrence)
    {
        if (occurrence is null)
        {
            return;
        }

        occurrence.Until = view.At;
        if (!occurrence.IsReported && view.At >= occurrence.Since + MinDuration)
        {
            occurrence.IsReported = true;
            Record(view, EventKinds.Problem, occurrence.Text, occurrence.Since);
        }

        _lastReported = occurrence.IsReported ? occurrence : _lastReported;
    }

    private void Record(NodeView view, string kind, string message, Instant at)
    {
        var entry = writer.Create(view, kind, message);
        sink.Record(entry with { Time = view.Utc - (view.At - at), Warning = kind == EventKinds.Problem });
    }

    private sealed class Occurrence(Instant since)
    {
        public Instant Since { get; } = since;

        public Instant Until { get; set; }

        public string Text { get; set; } = "";

        public bool IsReported { get; set; }
    }
}
