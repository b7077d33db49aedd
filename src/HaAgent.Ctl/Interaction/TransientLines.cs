namespace HaAgent.Ctl.Interaction;

/// <summary>Lines at the bottom of a terminal that are redrawn in place, and erased when this is disposed.</summary>
internal sealed class TransientLines(TextWriter terminal) : IDisposable
{
    private const string EraseLineAbove = "\u001b[1A\u001b[2K";
    private const string WrapOff = "\u001b[?7l";
    private const string WrapOn = "\u001b[?7h";

    private int _shownCount;

    /// <summary>Replaces the lines. Nothing is written if there were none and there are none.</summary>
    public void Show(string[] lines)
    {
        // A line that wrapped would take more rows than are erased later.
        var erase = _shownCount == 0 ? "" : "\r" + string.Concat(Enumerable.Repeat(EraseLineAbove, _shownCount));
        terminal.Write(erase + string.Concat(lines.Select(line => $"{WrapOff}{line}{WrapOn}\n")));
        _shownCount = lines.Length;
    }

    public void Dispose() => Show([]);
}
