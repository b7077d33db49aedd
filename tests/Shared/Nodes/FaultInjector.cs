using System.Reflection;

namespace HaAgent.Shared.Nodes;

/// <summary>
/// Wraps the interfaces that the HA loop depends on, so that a test can replace their methods, for example to simulate
/// a bug in an adapter.
/// </summary>
internal sealed class FaultInjector
{
    private readonly Dictionary<string, Func<object?>> _replacements = [];
    private readonly List<string> _calls = [];

    public void Throw(string method) => Replace(method, () => throw new InvalidOperationException("injected"));

    public void Replace(string method, Func<object?> result) => _replacements[method] = result;

    public void Restore(string method) => _replacements.Remove(method);

    public int CountCalls(string method) => _calls.Count(call => call == method);

    public T Wrap<T>(T target)
        where T : class
    {
        var proxy = DispatchProxy.Create<T, Proxy>();
        ((Proxy)(object)proxy).Call = (method, arguments) => Invoke(target, method, arguments);
        return proxy;
    }

    private object? Invoke(object target, MethodInfo method, object?[]? arguments)
    {
        if (!method.IsSpecialName)
        {
            _calls.Add(method.Name);
        }

        return _replacements.TryGetValue(method.Name, out var replacement)
            ? replacement()
            : method.Invoke(target, BindingFlags.DoNotWrapExceptions, binder: null, arguments, culture: null);
    }

#pragma warning disable CA1852 // DispatchProxy derives a class from it at run time.
    internal class Proxy : DispatchProxy
#pragma warning restore CA1852
    {
        public Func<MethodInfo, object?[]?, object?>? Call { get; set; }

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) => Call!(targetMethod!, args);
    }
}
