using HaAgent.Core.Cluster;
using HaAgent.Core.Node;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;

namespace HaAgent.Core.Upkeep;

/// <summary>Has the operator's scripts told what became of the local server.</summary>
internal sealed class Announcer(IOperatorScripts scripts, ISettingsSource settings, LiveNode node)
{
    /// <summary>With each new view.</summary>
    public void Follow(NodeView v)
    {
        var (told, news) = Announcements.After(v);
        node.Apply(new Announced(told));
        Tell(news);
    }

    /// <param name="before">What the server had been told to be before it was reloaded.</param>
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
