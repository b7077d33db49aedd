using System.Collections.Immutable;
using Microsoft.Extensions.Logging;

namespace HaAgent.Dcs.Etcd.Client;

/// <summary>Collects warnings about etcd for the operator, and logs each distinct warning once.</summary>
internal sealed class EtcdNotices(ILogger log)
{
    private ImmutableList<string> _all = [];

    public IReadOnlyList<string> All => _all;

    public void Add(string notice)
    {
        if (
            ImmutableInterlocked.Update(
                ref _all,
                static (all, added) => all.Contains(added) ? all : all.Add(added),
                notice
            )
        )
        {
            DcsLog.Notice(log, notice);
        }
    }
}
