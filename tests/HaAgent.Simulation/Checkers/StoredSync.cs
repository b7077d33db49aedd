using System.Text.Json;

namespace HaAgent.Simulation.Checkers;

/// <summary>The value of <c>/sync</c>. Read here anew: so it checks what the product writes.</summary>
internal sealed record StoredSync(string Leader, int Quorum, string[] Standbys)
{
    public static StoredSync Read(string value)
    {
        using var record = JsonDocument.Parse(value);
        return new(
            record.RootElement.GetProperty("leader").GetString() ?? "",
            record.RootElement.GetProperty("quorum").GetInt32(),
            (record.RootElement.GetProperty("sync_standby").GetString() ?? "").Split(
                ',',
                StringSplitOptions.RemoveEmptyEntries
            )
        );
    }
}
