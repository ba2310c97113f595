<?php
// Writes a serialized object to standard output.

enum State { case Paid; }

class Order {
    public $note = "<img src=x><b>é\";}";
    protected $prices = [1.5, 2, null, true];
    private $state = State::Paid;
    public $self;
    public $tags = ["gift" => false];
    public $alias;
    public $after;
    public $again;
}

$order = new Order();
$order->self = $order;
$order->alias = &$order->tags;
$order->after = $order->again = new ArrayObject(["x"]);
echo serialize($order);
