using HaAgent.Core.Model;
using HaAgent.Core.Server;

namespace HaAgent.Postgres.Runtime;

/// <summary>Detects a server that answers queries, and neither writes nor receives WAL.</summary>
internal sealed class IdleServerDetector
{
    /// <summary>How long the WAL position must be unchanged, by the times of the status queries.</summary>
    private static readonly TimeSpan MinIdleTime = TimeSpan.FromSeconds(5);

    private SqlReading.Answered? _firstAtPosition;

    /// <summary>Records the latest reading, and returns whether the server is idle.</summary>
    public bool Update(SqlReading reading)
    {
        if (reading is not SqlReading.Answered latest)
        {
            _firstAtPosition = null;
            return false;
        }

        if (_firstAtPosition is null || _firstAtPosition.WalPosition != latest.WalPosition)
        {
            _firstAtPosition = latest;
        }

        return latest.QueriedAt - _firstAtPosition.QueriedAt >= MinIdleTime;
    }
}
