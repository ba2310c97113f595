//! Tests of programs that nodes run, and of nodes that end themselves.

use std::cell::RefCell;
use std::io::ErrorKind;
use std::rc::Rc;

use seawall_runtime::{Ended, Program, Runtime};
use seawall_sim::Status;

use crate::common::{R, SERVER, kind, run, seconds, timed};

async fn end_of(mut program: Box<dyn Program>) -> Ended {
    std::future::poll_fn(|cx| program.poll_ended(cx)).await
}

#[test]
fn a_program_does_what_the_scenario_says_unless_it_is_killed() {
    run(|sim| async move {
        let words = ["/bin/notify".to_owned(), "+sdown".to_owned()];
        assert_eq!(kind(R::start_program(&words)), Some(ErrorKind::NotFound));
        let calls = Rc::new(RefCell::new(Vec::new()));
        let noted = Rc::clone(&calls);
        sim.add_program("/bin/notify", move |words| {
            noted.borrow_mut().push(words.to_vec());
            (seconds(3), Ended::Status(1))
        });
        let (took, ended) = timed(end_of(R::start_program(&words).unwrap())).await;
        assert_eq!((took.as_secs(), ended), (3, Ended::Status(1)));
        assert_eq!(calls.take(), [words.to_vec()]);
        let mut killed = R::start_program(&words).unwrap();
        killed.kill();
        let (took, ended) = timed(end_of(killed)).await;
        assert_eq!((took.as_secs(), ended), (0, Ended::Signal(9)));
    });
}

#[test]
fn a_node_that_ends_itself_does_nothing_more() {
    let went_on = run(|sim| async move {
        let went_on = Rc::new(RefCell::new(false));
        let place = Rc::clone(&went_on);
        let node = sim.add_node("server", SERVER, move || {
            let place = Rc::clone(&place);
            async move {
                R::exit(99);
                R::sleep(seconds(1)).await;
                *place.borrow_mut() = true;
            }
        });
        R::sleep(seconds(5)).await;
        (sim.status(node) == Status::Ended, went_on.take())
    });
    assert_eq!(went_on.finished(), (true, false));
}
