using HaAgent.Core.Node;
using HaAgent.Core.State.Server;
using HaAgent.Model.Settings;
using HaAgent.Runtime.Context;
using HaAgent.Runtime.Ports;

namespace HaAgent.Runtime.Housekeeping;

/// <summary>
/// Queues the operator's callback scripts, such as <c>on_start</c>, when the state of the local server changes.
/// </summary>
internal sealed class CallbackDispatcher(IOperatorScripts scripts, ISettingsSource settings, NodeContext node)
{
    /// <summary>Queues the callback that is due, if any. Called in each iteration of the HA loop.</summary>
    public void Update(NodeView view)
    {
        var (reported, callback) = CallbackPlanner.Plan(view);
        node.Apply(new CallbackStateChanged(reported));
        Enqueue(callback);
    }

    /// <summary>Queues <c>on_reload</c>, unless the reload was part of a start or a role change.</summary>
    /// <param name="before">The PostgreSQL configuration that was in effect before the reload.</param>
    public void OnReloaded(AppliedConfiguration? before, AppliedConfiguration applied) =>
        Enqueue(CallbackPlanner.PlanReload(before, applied, node.State.Housekeeping.Callbacks));

    private void Enqueue(Callback? callback)
    {
        if (callback is not null)
        {
            var current = settings.Current;
            var command = current.Commands.GetCallback(callback.Kind);
            scripts.EnqueueCallback(
                callback,
                command.IsEmpty ? command : command.AddRange(callback.BuildArguments(node.Identity.Scope)),
                current.ScriptTimeout
            );
        }
    }
}
