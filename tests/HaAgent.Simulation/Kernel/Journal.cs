using System.Globalization;
using System.Text;

namespace HaAgent.Simulation.Kernel;

/// <summary>
/// The log of a simulation run. A replay with the same seed must produce the same log and the same hash.
/// </summary>
internal sealed class Journal(SimWorld world)
{
    private const ulong FnvOffsetBasis = 14695981039346656037UL;
    private const ulong FnvPrime = 1099511628211UL;

    private readonly StringBuilder _text = new();
    private ulong _hash = FnvOffsetBasis;

    /// <summary>The hash of the log so far. It does not depend on whether the text is kept.</summary>
    public ulong Hash => _hash;

    /// <summary>If true, the lines are collected in <see cref="Text"/>.</summary>
    public bool Keeps { get; set; }

    /// <summary>If set, receives each line as it is written.</summary>
    public Action<string>? Listener { get; set; }

    /// <summary>
    /// Raised for each log event of an agent, with the node name, the event id and a message formatter.
    /// </summary>
    public event Action<string, int, Func<string>>? EventHappened;

    public string Text => _text.ToString();

    public void Write(string who, string what) => Write(who, what, mix: true);

    /// <summary>Writes a diagnostic line if there is a listener. The line does not affect the hash.</summary>
    public void Remark(string who, Func<string> what)
    {
        if (Listener is not null)
        {
            Write(who, what(), mix: false);
        }
    }

    private void Write(string who, string what, bool mix)
    {
        if (mix)
        {
            Mix(world.Time.Now.Ticks);
            Mix(who);
            Mix(what);
        }

        if (!Keeps && Listener is null)
        {
            return;
        }

        var line = string.Create(
            CultureInfo.InvariantCulture,
            $"{world.Time.Now.TotalSeconds, 10:0.000000} {who, -10} {what}"
        );
        Listener?.Invoke(line);
        if (Keeps)
        {
            _text.Append(line).Append('\n');
        }
    }

    /// <summary>Writes a log event of an agent. The hash includes the event id but not the message.</summary>
    public void Event(string who, int id, Func<string> sentence)
    {
        EventHappened?.Invoke(who, id, sentence);
        if (Keeps || Listener is not null)
        {
            Write(who, $"[{id}] {sentence()}", mix: false);
        }

        if (!SaysOnlyWhy(id))
        {
            Mix(world.Time.Now.Ticks);
            Mix(who);
            Mix(id);
        }
    }

    /// <summary>
    /// Identifies the events that only explain a decision. The hash excludes them, so that two builds that log their
    /// decisions differently can still be compared.
    /// </summary>
    private static bool SaysOnlyWhy(int id) => id is 1001 or 2001;

    private void Mix(string text)
    {
        foreach (var letter in text)
        {
            _hash = (_hash ^ letter) * FnvPrime;
        }
    }

    private void Mix(long value) => _hash = (_hash ^ (ulong)value) * FnvPrime;
}
