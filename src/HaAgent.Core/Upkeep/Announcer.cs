using HaAgent.Core.Cluster;
using HaAgent.Core.Node;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;

namespace HaAgent.Core.Upkeep;

/// <summary>Queues the operator's callbacks when the state of the local server changes.</summary>
internal sealed class Announcer(IOperatorScripts scripts, ISettingsSource settings, LiveNode node)
{
    /// <summary>Queues the callback that is due, if any. Called with each new view.</summary>
    public void Follow(NodeView v)
    {
        var (told, news) = Announcements.After(v);
        node.Apply(new Announced(told));
        Tell(news);
    }

    /// <summary>Queues <c>on_reload</c> if it is due.</summary>
    /// <param name="before">The configuration that was applied before the reload.</param>
    public void Reloaded(AppliedConfiguration? before, AppliedConfiguration applied) =>
        Tell(Announcements.OfReload(before, applied, node.State.UpkeepDone.AnnouncedRole));

    private void Tell(Callback? news)
    {
        if (news is not null)
        {
            var current = settings.Current;
            var words = current.Commands.Of(news.Kind);
            scripts.Tell(
                news,
                words.IsEmpty ? words : words.AddRange(news.Arguments(node.Identity.Scope)),
                current.ScriptTimeout
            );
        }
    }
}
